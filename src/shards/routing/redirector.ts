import { crossSlot } from "../../engine/executor/slot-check.ts";
import type { SlotSpan } from "../../protocol/commands/slot-span.ts";
import { ownerOf, type ShardInfo } from "../../protocol/shard-map.ts";
import { catchUp } from "../../replica/caller.ts";
import { type HOLD, holdUntil } from "../../replica/hold.ts";
import type { Connection } from "../../server/connection/connection.ts";
import type { ShardParts } from "../parts.ts";
import { movedForCluster } from "./redirection.ts";

const ownerUnknown =
  "CLUSTERDOWN this member could not find out within the write timeout which shard serves the slot: this was not applied, try again";
/** The interval at which a member without a confirmation asks the other shard again. */
const retryMs = 20;

/**
 * Sends one Redis Cluster client to the shards of its keys.
 *
 * A merge may have given this shard the slots above its own, although this member has not applied that yet. Their
 * former owner would send the client straight back. MOVED for such a slot therefore waits until this member has
 * caught up with its leader, or has exchanged maps with that owner. So one of the two shards may be down.
 */
export class Redirector {
  readonly #parts: ShardParts;
  readonly #connection: Connection;
  #status: "confirmed" | "timedOut" = "confirmed";
  #confirming: Promise<void> | undefined;
  /** The number of the client's bytes that had arrived when `#status` was decided. It holds for all commands in them. */
  #receivedBytes = -1;

  constructor(parts: ShardParts, connection: Connection) {
    this.#parts = parts;
    this.#connection = connection;
  }

  /**
   * Applies the rules of Redis Cluster to the slots of a command. Returns the error, if any. A numbered write may
   * use several slots, because it may be the retry of one that was applied before the first split.
   */
  refusalOf({ min, max, isEmpty }: SlotSpan, isNumbered: boolean = false): typeof HOLD | string | undefined {
    const { isSharded, ownership } = this.#parts.own.state;
    if (isEmpty || !isSharded) return undefined;
    if (min !== max && !isNumbered) return crossSlot;
    if (min < ownership.first) return movedForCluster(this.#parts, min);
    return min > ownership.last ? this.#redirectUp(min) : undefined;
  }

  #redirectUp(slot: number): typeof HOLD | string {
    if (this.#confirming === undefined && this.#receivedBytes === this.#connection.state.receivedBytes) {
      if (this.#status === "timedOut") return ownerUnknown;
      if (this.#status === "confirmed" && !this.#isArriving(slot)) return movedForCluster(this.#parts, slot);
    }
    this.#confirming ??= this.#confirm(slot).finally(() => {
      this.#confirming = undefined;
    });
    return holdUntil(this.#parts.server.clock, this.#connection, "slotOwner", this.#confirming);
  }

  /** Resolves once the owner of a slot is confirmed, or after the write timeout. */
  async #confirm(slot: number): Promise<void> {
    const { clock, settings, replica } = this.#parts.server;
    const connection = this.#connection;
    const endMs = clock.monotonicMs() + settings.writeTimeoutMs;
    let isInformed = false;
    let wake = (): void => {};
    const onAnswer = (isOk: boolean): void => {
      if (!isOk || isInformed) return;
      isInformed = true;
      wake();
    };
    const isConfirmed = (): boolean => isInformed && !this.#isArriving(slot);
    void catchUp(replica).then((error) => onAnswer(error === ""));
    while (!isConfirmed() && clock.monotonicMs() < endMs && !connection.isGone) {
      if (!isInformed) void this.#askOwner(slot).then(onAnswer);
      await new Promise<void>((resolve) => {
        wake = resolve;
        clock.after(retryMs, resolve);
      });
    }
    this.#status = isConfirmed() ? "confirmed" : "timedOut";
    this.#receivedBytes = connection.state.receivedBytes;
  }

  /** Exchanges maps with the shard that is believed to own a slot. Resolves with false if it is unreachable. */
  async #askOwner(slot: number): Promise<boolean> {
    await this.#parts.directory.refresh(this.#ownerOf(slot)?.shard);
    return this.#ownerOf(slot)?.isReachable === true;
  }

  /** Whether a merge is handing a slot over to this shard, according to this member's state or to its map. */
  #isArriving(slot: number): boolean {
    const { state, number } = this.#parts.own;
    return state.isArriving(slot) || (slot > state.ownership.last && this.#ownerOf(slot)?.shard === number);
  }

  #ownerOf(slot: number): ShardInfo | undefined {
    return ownerOf(this.#parts.directory.map, slot);
  }
}
