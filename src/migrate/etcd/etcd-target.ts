import { KvorumError } from "../../base/errors.ts";
import { readU48 } from "../../base/numbers.ts";
import { ProtobufWriter } from "../../base/protobuf.ts";
import { KvClientError } from "../../client/errors.ts";
import { decode, encode } from "../../etcd/messages/codec.ts";
import type { Draft, Message, MessageName } from "../../etcd/messages/schema.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import type { ClusterKeys } from "../cluster-keys.ts";
import type { LeaseTtl } from "./etcd-source.ts";

/** The number of keys listed per page. */
const pageKeys = 1_000;
/** The size in bytes of the store revision at the start of every reply to the ETCD command. */
export const revisionBytes = 6;
/** The maximum number of attempts per request. An attempt can be lost in a leader change. */
const triesMax = 5;

/**
 * The cluster that etcd data is imported into, accessed with etcd API requests wrapped in the ETCD command.
 */
export class EtcdTarget {
  /** The database that the cluster's etcd API serves. Set it before the first request. */
  db = 0;
  readonly #cluster: ClusterKeys;

  constructor(cluster: ClusterKeys) {
    this.#cluster = cluster;
  }

  async read(name: string): Promise<Message<"KeyValue"> | undefined> {
    const request = { key: Buffer.from(name, "latin1") };
    const { response } = await this.#ask("RANGE", ["RangeRequest", request], "RangeResponse");
    return response.kvs[0];
  }

  /** The IDs of all leases. */
  async leases(): Promise<ReadonlySet<bigint>> {
    const { response } = await this.#ask("LEASES", ["Nothing", {}], "LeaseLeasesResponse");
    return new Set(response.leases.map(({ ID }) => ID));
  }

  /** Writes a key. Resolves with the revision of the put, which is the key's new mod revision. */
  put({ key, value, lease }: Message<"KeyValue">): Promise<{ readonly revision: number }> {
    return this.#ask("PUT", ["PutRequest", { key, value, lease }], "PutResponse");
  }

  /** Deletes a key. Resolves with the store revision after the delete, and whether the key existed. */
  async remove(name: string): Promise<{ readonly revision: number; readonly isRemoved: boolean }> {
    const request = { key: Buffer.from(name, "latin1") };
    const { revision, response } = await this.#ask(
      "DELETERANGE",
      ["DeleteRangeRequest", request],
      "DeleteRangeResponse",
    );
    return { revision, isRemoved: response.deleted > 0n };
  }

  /** Yields all key names in bytewise order, page by page. */
  async *names(): AsyncGenerator<readonly string[], void, undefined> {
    for (let from = Buffer.from([0]); ;) {
      const request = { key: from, range_end: Buffer.from([0]), limit: BigInt(pageKeys), keys_only: true };
      const { response } = await this.#ask("RANGE", ["RangeRequest", request], "RangeResponse");
      if (response.kvs.length > 0) yield response.kvs.map(({ key }) => key.toString("latin1"));
      if (!response.more) return;
      from = Buffer.concat([response.kvs.at(-1)!.key, Buffer.from([0])]);
    }
  }

  async takeLease({ id, granted, left }: LeaseTtl): Promise<void> {
    await this.#ask("LEASECOPY", ["LeaseCopyRequest", { TTL: granted, ID: id, left }], "HeaderOnly");
  }

  /** Revokes a lease and deletes its keys. Does nothing if the lease does not exist. */
  async endLease(id: bigint): Promise<void> {
    await this.#ask("LEASEREVOKE", ["LeaseRevokeRequest", { ID: id }], "HeaderOnly").catch((error) => {
      if (!String(error).includes("lease not found")) throw error;
    });
  }

  /** Sends an etcd API request and decodes the response. Rejects with `KvorumError` on an error reply. */
  async #ask<Request extends MessageName, Response extends MessageName>(
    word: string,
    [request, draft]: readonly [Request, Draft<Request>],
    response: Response,
  ): Promise<{ readonly revision: number; readonly response: Message<Response> }> {
    const writer = new ProtobufWriter();
    encode(request, draft, writer);
    const reply = await this.#send(["ETCD", word, writer.take()]);
    if (reply instanceof ReplyError) throw new KvorumError("ERR", reply.message.replace(/^ETCD \d+ /, ""));
    const bytes = reply as Buffer;
    return { revision: readU48(bytes, 0), response: decode(response, bytes, revisionBytes) };
  }

  /**
   * Sends a request, and retries if its outcome is unknown after a leader change. All requests sent here are
   * safe to repeat.
   */
  async #send(words: readonly RequestArgument[]): Promise<Reply> {
    for (let tries = 1; ; tries++) {
      try {
        const reply = await this.#cluster.ask(this.db, words);
        if (tries === triesMax || !(reply instanceof ReplyError && reply.code === "UNKNOWN_OUTCOME"))
          return reply;
      } catch (error) {
        if (tries === triesMax || !(error instanceof KvClientError && error.applied === "maybe")) throw error;
      }
    }
  }
}
