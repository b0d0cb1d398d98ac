import type { Draft, MessageName } from "../../src/etcd/messages/schema.ts";
import type { Chance } from "../support/chance.ts";

/** A request of any method. */
export interface AnyRequest {
  readonly method: string;
  readonly request: MessageName;
  readonly draft: object;
  readonly response: MessageName;
}

export const allKeys: readonly Buffer[] = ["a", "b", "b/1", "b/2", "c", "c\0", "d\xff"].map((key) =>
  Buffer.from(key, "latin1"),
);

export const leaseIds: readonly bigint[] = [1n, 2n, 3n, 0x7fff_ffff_ffff_ffffn];

/** Generates requests that interact: few keys, few leases, and revisions near the current one. */
export class RandomRequests {
  readonly #chance: Chance;
  /** The last revision that the servers returned. */
  revision = 1;

  constructor(chance: Chance) {
    this.#chance = chance;
  }

  next(): AnyRequest {
    const lease = { ID: this.#lease() };
    const makers: readonly (readonly [share: number, make: () => AnyRequest])[] = [
      [24, () => of("KV/Put", "PutRequest", this.#put(), "PutResponse")],
      [18, () => of("KV/Range", "RangeRequest", this.#range(), "RangeResponse")],
      [6, () => of("KV/DeleteRange", "DeleteRangeRequest", this.#delete(), "DeleteRangeResponse")],
      [18, () => of("KV/Txn", "TxnRequest", this.#transaction(0), "TxnResponse")],
      [3, () => of("KV/Compact", "CompactionRequest", this.#compaction(), "HeaderOnly")],
      [6, () => of("Lease/LeaseGrant", "LeaseGrantRequest", this.#grant(), "LeaseGrantResponse")],
      [3, () => of("Lease/LeaseRevoke", "LeaseRevokeRequest", lease, "HeaderOnly")],
      [3, () => of("Lease/LeaseKeepAlive", "LeaseKeepAliveRequest", lease, "LeaseKeepAliveResponse")],
      [4, () => of("Lease/LeaseTimeToLive", "LeaseTimeToLiveRequest", { ...lease, keys: true }, timeToLive)],
      [2, () => of("Lease/LeaseLeases", "Nothing", {}, "LeaseLeasesResponse")],
    ];
    const weighted = makers.map(([weight, make]) => ({ weight, make }));
    return this.#chance.pickWeighted(weighted).make();
  }

  /** A watch of at least one of `allKeys`, from now or from a revision near the present one. */
  watch(): Draft<"WatchCreateRequest"> {
    const chance = this.#chance;
    const key = chance.pick(allKeys);
    const range_end = chance.pick([Buffer.alloc(0), Buffer.from([0]), Buffer.from([key[0]! + 1])]);
    return {
      ...{ key, range_end, prev_kv: chance.percent(50) },
      start_revision: chance.percent(70) ? this.#revision() : 0n,
      filters: chance.percent(30) ? [chance.below(2)] : [],
    };
  }

  #compaction(): Draft<"CompactionRequest"> {
    // etcd lets revisions 0 and 1 be compacted once, although there is nothing before them.
    return { revision: BigInt(Math.max(2, this.revision + 2 - this.#chance.below(40))) };
  }

  #grant(): Draft<"LeaseGrantRequest"> {
    return { ID: this.#lease(), TTL: this.#chance.pick([1000n, 2000n, 9_000_000_001n]) };
  }

  #put(): Draft<"PutRequest"> {
    const ignore_value = this.#chance.percent(10);
    const ignore_lease = this.#chance.percent(10);
    return {
      ...{ key: this.#key(), prev_kv: this.#chance.percent(30), ignore_value, ignore_lease },
      value: ignore_value && this.#chance.percent(90) ? Buffer.alloc(0) : this.#value(),
      lease: this.#chance.percent(20) && !ignore_lease ? this.#lease() : 0n,
    };
  }

  #range(): Draft<"RangeRequest"> {
    const bound = (): bigint => (this.#chance.percent(10) ? this.#revision() : 0n);
    return {
      ...this.#keys(),
      limit: this.#chance.percent(30) ? BigInt(this.#chance.below(4) - 1) : 0n,
      revision: this.#chance.percent(20) ? this.#revision() : 0n,
      sort_order: this.#chance.percent(30) ? this.#chance.below(3) : 0,
      sort_target: this.#chance.percent(30) ? this.#chance.below(5) : 0,
      ...{
        keys_only: this.#chance.percent(10),
        count_only: this.#chance.percent(10),
        serializable: this.#chance.percent(20),
      },
      ...{ min_mod_revision: bound(), max_mod_revision: bound() },
      ...{ min_create_revision: bound(), max_create_revision: bound() },
    };
  }

  #delete(): Draft<"DeleteRangeRequest"> {
    return { ...this.#keys(), prev_kv: this.#chance.percent(50) };
  }

  /**
   * etcd misses the conflict between an open-ended range delete and a put in the same transaction. Kvorum
   * rejects it like any other conflict.
   */
  #deleteInTransaction(): Draft<"DeleteRangeRequest"> {
    const { key, range_end, ...request } = this.#delete();
    return { key, ...(range_end?.equals(Buffer.from([0])) ? {} : { range_end }), ...request } as never;
  }

  #transaction(depth: number): Draft<"TxnRequest"> {
    const list = <Item>(make: () => Item): Item[] =>
      Array.from({ length: this.#chance.below(4) }, () => make());
    const operation = (): Draft<"RequestOp"> => {
      const kind = this.#chance.below(depth < 2 ? 7 : 6);
      if (kind < 3) return { request_put: this.#put() };
      if (kind < 5) return { request_range: this.#range() };
      return kind === 5
        ? { request_delete_range: this.#deleteInTransaction() }
        : { request_txn: this.#transaction(depth + 1) };
    };
    return { compare: list(() => this.#compare()), success: list(operation), failure: list(operation) };
  }

  #compare(): Draft<"Compare"> {
    const target = this.#chance.below(5);
    const value = [
      { version: BigInt(this.#chance.below(3)) },
      { create_revision: this.#chance.percent(50) ? 0n : this.#revision() },
      { mod_revision: this.#revision() },
      { value: this.#value() },
      { lease: this.#chance.percent(50) ? 0n : this.#lease() },
    ][target];
    return {
      ...(this.#chance.percent(20) ? this.#keys() : { key: this.#key() }),
      target,
      result: this.#chance.below(4),
      ...value,
    };
  }

  /** One key, a range, a prefix, an open-ended range, or all keys. */
  #keys(): { key: Buffer; range_end?: Buffer } {
    const key = this.#key();
    const ends = [undefined, this.#key(), Buffer.from([key.at(-1)! + 1]), Buffer.from([0])];
    const range_end = this.#chance.pick(ends);
    if (range_end === undefined) return { key };
    return { key: this.#chance.percent(10) ? Buffer.from([0]) : key, range_end };
  }

  #key(): Buffer {
    return this.#chance.percent(1) ? Buffer.alloc(0) : this.#chance.pick(allKeys);
  }

  #value(): Buffer {
    return Buffer.from(this.#chance.pick(["", "1", "2", "10", "a longer value"]));
  }

  #lease(): bigint {
    return this.#chance.pick(leaseIds);
  }

  #revision(): bigint {
    return BigInt(Math.max(0, this.revision + 2 - this.#chance.below(20)));
  }
}

export function of<Request extends MessageName>(
  method: string,
  request: Request,
  draft: Draft<Request>,
  response: MessageName,
): AnyRequest {
  return { method, request, draft, response };
}

const timeToLive = "LeaseTimeToLiveResponse";
