import { crossSlot, slotsMoving } from "../../../engine/executor/slot-check.ts";
import type { ShardInfo } from "../../../protocol/shard-map.ts";
import { errorOf, errorReply, isError } from "../reply-frames.ts";

/** The share of a command that one shard executes. */
export interface Part {
  readonly shard: number;
  /** One or more RESP commands. */
  readonly request: Buffer;
  /** The number of replies that precede the result and are dropped. */
  readonly skipped?: number;
  /** Set if LINK SLOTS follows the request. */
  readonly asksSlots?: boolean;
  /** Receives a result that is not an error. `last` is the reply to LINK SLOTS. */
  accept(reply: Buffer, last: number): void;
}

/** One command of a client, from when it is forwarded until its reply is written. */
export abstract class Job {
  /** The client's state when it sent the command, as `settingsOf` returns it. */
  settings = "";
  /** The memory of the command. */
  requestBytes = 0;
  /** The number of parts whose result is outstanding. */
  outstanding = 0;
  /** The reply for the client, once it is complete. */
  reply: Buffer | undefined;
  /** Whether the command may change data, so that it must not be executed twice. */
  isWrite = false;
  /** Whether the command may wait indefinitely. */
  mayBlock = false;
  /** Whether the command must be the client's only outstanding one. */
  isExclusive = false;
  /** Whether the command may change the client state of a link. */
  changesSettings = false;
  /** The keys to invalidate after the reply, for a client with CLIENT TRACKING. */
  trackedKeys: string[] | undefined;
  #error: Buffer | undefined;
  #hasSucceeded = false;

  /** Returns the parts that are still to be executed. It may call `fail` instead. */
  abstract plan(map: readonly ShardInfo[]): Part[];

  /** Returns the reply; undefined if parts are still to be executed. */
  protected abstract result(): Buffer | undefined;

  /** Whether an error means that the shard did not execute a part because of a split, so that it can be sent again. */
  isRefusal(error: string): boolean {
    return error === slotsMoving || error === crossSlot || error.startsWith("MOVED ");
  }

  take(part: Part, reply: Buffer, last: number): void {
    if (isError(reply)) this.#error ??= reply;
    else {
      this.#hasSucceeded = true;
      part.accept(reply, last);
    }
  }

  fail(error: string): void {
    this.#error ??= errorReply(error);
  }

  /** Sets `reply` if the command is complete. Called when no part is outstanding. */
  settle(): void {
    const error = this.#error;
    if (error === undefined) this.reply = this.result();
    else if (!this.isWrite || !this.#hasSucceeded) this.reply = error;
    else
      this.reply = errorReply(
        `UNKNOWN_OUTCOME only some shards have executed the command: ${errorOf(error)}`,
      );
  }
}
