import type { KeyChange } from "../../engine/state/history/change-reader.ts";
import type { KeyRange, Watches } from "../../watches/contract.ts";
import { Blocked, type Interruption, type LockQueue, nextChange, waitForLock } from "../../watches/wait.ts";
import type { Call } from "../calls/call.ts";
import type { Client, Replied } from "../calls/client.ts";
import { codes, EtcdError, noLeader } from "../calls/status.ts";
import type { Message } from "../messages/schema.ts";
import { endOfPrefix } from "./prefix.ts";

/** The dependencies of the Lock and Election services. */
export interface WaitQueueHost {
  readonly watches: Watches;
  /** Submits requests that must continue after the client has disconnected. */
  readonly ownClient: Client;
  /** Generates the ID for a new lease. */
  newLease(): bigint;
}

/** A client's entry in a lock queue. */
export interface QueueEntry {
  readonly key: Buffer;
  /** The revision that created the key, which determines the order in the queue. */
  readonly created: bigint;
  readonly value: Buffer;
  readonly lease: bigint;
  /** The previous state of the key, if it already existed. */
  readonly former: Message<"KeyValue"> | undefined;
  readonly revision: number;
}

/** The TTL of the lease that is granted if the request specifies none, as in etcd. */
const sessionSeconds = 60n;

/**
 * The queue on which etcd's locks and elections are built. Each client has the key NAME/LEASE, and the oldest
 * key is the head. When a lease expires, its key is deleted and the next client moves up.
 */
export class WaitQueue {
  readonly #call: Call;
  readonly #host: WaitQueueHost;
  readonly #prefix: Buffer;
  /** Aborted when the call is over. */
  readonly signal: AbortSignal;

  constructor(name: Buffer, call: Call, host: WaitQueueHost) {
    this.#prefix = Buffer.concat([name, Buffer.from("/")]);
    this.#call = call;
    this.#host = host;
    const controller = new AbortController();
    this.signal = controller.signal;
    if (call.isOver) controller.abort(canceled);
    else call.onOver = () => controller.abort(canceled);
  }

  /** Adds an entry for the lease, or returns the one that it already has. */
  async join(givenLease: bigint, value: Buffer): Promise<QueueEntry> {
    const lease = givenLease === 0n ? await this.#grant() : givenLease;
    const key = Buffer.concat([this.#prefix, Buffer.from(BigInt.asUintN(64, lease).toString(16))]);
    const { revision, response } = await this.#call.client.request("txn", {
      compare: [{ key, target: compareCreated, create_revision: 0n }],
      success: [{ request_put: { key, value, lease } }],
      failure: [{ request_range: { key } }],
    });
    const former = response.responses[0]?.response_range?.kvs[0];
    return { key, value, lease, former, revision, created: former?.create_revision ?? BigInt(revision) };
  }

  /**
   * Waits until the entry is the head, and returns it with the revision at that time. If the client cancels,
   * the entry is removed. If this member loses its leader, the entry stays, so that the client can continue
   * waiting at another member.
   */
  async reachHead(first: QueueEntry): Promise<{ readonly place: QueueEntry; readonly revision: number }> {
    for (let place = first; ;) {
      const revision = await this.#reach(place);
      if (revision !== undefined) return { place, revision };
      // The entry is gone, for example because another call with the same lease shared and removed it. Join
      // again, which fails if the lease has expired.
      place = await this.join(place.lease, place.value).catch(() => {
        throw expired;
      });
    }
  }

  /** Waits until the entry is the head, and returns the revision; undefined if the entry was removed. */
  async #reach(place: QueueEntry): Promise<number | undefined> {
    const { signal } = this;
    // Submit the removal synchronously, so that it is logged before the client's next request, which may use
    // the same key.
    const giveUp = (): void => void leave(this.#host.ownClient, place).catch(ignore);
    // The call may have been canceled while CLIENT PAUSE delayed its request to join the queue.
    if (signal.aborted) giveUp();
    signal.addEventListener("abort", giveUp);
    const queue: LockQueue<number | undefined> = {
      db: 0,
      attempt: async () => {
        const { revision, response } = await this.#read(descending, 2n, place.created);
        const [own, before] = response.kvs;
        if (signal.aborted) throw canceled;
        if (own === undefined || !own.key.equals(place.key)) return undefined;
        return before === undefined ? revision : new Blocked([before.key], revision);
      },
      hasLeft: ({ state }) => state === undefined,
    };
    try {
      const end = await waitForLock(this.#host.watches, queue, signal);
      if (end.reason === "done") return end.result;
      throw errorOfInterruption(end);
    } finally {
      signal.removeEventListener("abort", giveUp);
    }
  }

  /** Returns the key at the head of the queue, if any, and the store's revision. */
  async head(): Promise<{ readonly revision: number; readonly kv: Message<"KeyValue"> | undefined }> {
    const { revision, response } = await this.#read(ascending, 1n, 0n);
    return { revision, kv: response.kvs[0] };
  }

  /** The key range of the queue. */
  get range(): KeyRange {
    return { db: 0, from: this.#prefix, to: endOfPrefix(this.#prefix) };
  }

  /**
   * Waits for the first wanted change from `fromRevision` on. Returns undefined if that revision is
   * compacted; the caller must then read again.
   */
  async next(
    range: KeyRange,
    fromRevision: number,
    isWanted: (change: KeyChange) => boolean,
  ): Promise<KeyChange | undefined> {
    const end = await nextChange(this.#host.watches, [range], fromRevision, isWanted, this.signal);
    if (end.reason === "changed") return end.change;
    if (end.reason === "compacted") return undefined;
    throw errorOfInterruption(end);
  }

  /** Reads the queue's keys sorted by create revision, up to revision `createdMax` (0 for no maximum). */
  #read(order: number, limit: bigint, createdMax: bigint): Promise<Replied<"range">> {
    return this.#call.client.request("range", {
      key: this.#prefix,
      range_end: endOfPrefix(this.#prefix),
      limit,
      sort_target: sortCreated,
      sort_order: order,
      max_create_revision: createdMax,
    });
  }

  async #grant(): Promise<bigint> {
    const request = { TTL: sessionSeconds, ID: this.#host.newLease() };
    return (await this.#call.client.request("leasegrant", request)).response.ID;
  }
}

/**
 * Removes an entry, unless its key has since been deleted and recreated. Returns the revision of the store.
 */
export async function leave(
  client: Client,
  { key, created }: Pick<QueueEntry, "key" | "created">,
): Promise<number> {
  const { revision } = await client.request("txn", {
    compare: [{ key, target: compareCreated, create_revision: created }],
    success: [{ request_delete_range: { key } }],
  });
  return revision;
}

function errorOfInterruption({ reason }: Interruption): EtcdError {
  return reason === "aborted" ? canceled : noLeader;
}

const ignore = (): void => {};
const canceled = new EtcdError(codes.canceled, "context canceled");
const expired = new EtcdError(codes.unknown, "mutex: session is expired");

/** Values of the enums CompareTarget, SortTarget and SortOrder. */
export const compareCreated = 1;
const sortCreated = 2;
const ascending = 1;
const descending = 2;
