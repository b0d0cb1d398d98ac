import type { ShardInfo } from "../../../protocol/shard-map.ts";
import type { TrackedRead } from "../../../pubsub/tracked-reads.ts";
import { errorOf, errorReply, isError } from "../reply-frames.ts";

export const anySlot: number = -1;

/** The share of a command that one shard executes. */
export interface Part {
  readonly shard: number;
  /** One or more RESP commands. */
  readonly request: Buffer;
  /** The range of `request` that holds them; by default all of it. */
  readonly from?: number;
  readonly to?: number | undefined;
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
  /** When the timeout for finding a member that executes the command began, in monotonic ms. */
  startMs = 0;
  /** The memory of the command. */
  requestBytes = 0;
  /** The number of parts whose result is outstanding. */
  outstanding = 0;
  /** The reply for the client, once it is complete. */
  reply: Buffer | undefined;
  /** Whether the command may change data, so that it must not be executed twice. */
  isWrite = false;
  /**
   * Whether a link can number the command. A write that it cannot number is idempotent: LOCK ACQUIRE, MIGRATE, or one that
   * the client has numbered.
   */
  canBeNumbered = false;
  /** Whether such an idempotent write may have been applied through a lost link. */
  isInDoubt = false;
  /** Whether the script declares `no-writes`. A function still counts as a write, because the shard may have another version. */
  hasNoWrites = false;
  /** The digest of an EVALSHA that is assumed to write. */
  digest: string | undefined;
  /** The RESP version of the reply. */
  protocol = 2;
  /** The slot of the command's keys; `anySlot` if there may be several. */
  slot: number = anySlot;
  /** Whether sending this read again after a lost link could skip data, as with XREAD and the ID `$`. */
  startsAtArrival = false;
  /** Whether the command may wait indefinitely. */
  mayBlock = false;
  /** When the timeout of a blocking command ends, in monotonic ms. It is set when the command is sent again. */
  blocksUntilMs: number = Number.POSITIVE_INFINITY;
  /** Whether the command must be the client's only outstanding one. */
  isExclusive = false;
  /** Receives the outcome while the command is on a link that several clients share. Each has its own. */
  share: { finished(job: Job, shard: number, isRefused: boolean): void } | undefined;
  /** Whether the command may change the client state of a link. */
  changesSettings = false;
  /** Whether the reply has made the other end of the link watch missing keys. */
  hasWatches = false;
  /** Whether `complete` may publish messages. */
  publishes = false;
  /** Whether the command is a script, or a transaction that contains one. */
  runsScript = false;
  /** If set, receives the peer address of the member that executes the command. */
  executors: Set<string> | undefined;
  /** The keys that a client with CLIENT TRACKING may cache, and their registration once the job is sent. */
  trackedKeys: string[] | undefined;
  trackedRead: TrackedRead | undefined;
  /** Called before the reply is written to the client. */
  beforeReply: ((isOk: boolean) => void) | undefined;
  /** The errors of the parts; undefined if there is none. */
  #errors: string[] | undefined;
  #hasSucceeded = false;

  /** Returns the parts that are still to be executed. It may call `fail` instead. */
  abstract plan(map: readonly ShardInfo[]): Part[];

  /** Returns the reply; undefined if parts are still to be executed. */
  protected abstract result(): Buffer | undefined;

  /** Whether to send a part again that a shard has refused with this error. If not, the part fails with it. */
  retriesAfter(_refusal: string): boolean {
    return true;
  }

  /** Makes a blocked XREAD read after these IDs when it is sent again. */
  continueAfter(_ids: string): void {}

  /**
   * Executes this member's share of the command, and returns the output for the client. Called in command order,
   * also after the client has disconnected.
   */
  complete(reply: Buffer): Buffer {
    return reply;
  }

  take(part: Part, reply: Buffer, last: number): void {
    if (isError(reply)) this.fail(errorOf(reply));
    else {
      this.#hasSucceeded = true;
      part.accept(reply, last);
    }
  }

  fail(error: string): void {
    this.#errors ??= [];
    this.#errors.push(error);
  }

  /** Sets `reply` if the command is complete. Called when no part is outstanding. */
  settle(): void {
    this.reply = this.#errors === undefined ? this.result() : errorReply(this.#combine(this.#errors));
  }

  /** Returns the error for the client. It never implies that a write was not applied if any part may have been. */
  #combine(errors: readonly string[]): string {
    if (!this.isWrite) return errors[0]!;
    const unknown = errors.find((error) => error.startsWith("UNKNOWN_OUTCOME "));
    if (unknown !== undefined) return unknown;
    const failures = errors.filter((error) => !error.startsWith("UNDER_REPLICATED "));
    const isPartial = this.#hasSucceeded || (failures.length > 0 && failures.length < errors.length);
    const error = failures[0] ?? errors[0]!;
    const cause = error.replace(/: this was not applied.*/, "");
    if (this.isInDoubt && errors.some((one) => refusedRetry.test(one)))
      return `UNKNOWN_OUTCOME a connection between shards was lost, and the retry failed: ${cause}`;
    if (!isPartial) return error;
    return `UNKNOWN_OUTCOME only some shards have executed the command: ${cause}`;
  }
}

/**
 * Matches the errors with which a member can refuse a retry before it looks for the result of an earlier attempt.
 * Any other error is that result, or would have been the same for each attempt.
 */
const refusedRetry =
  /^(BUSY|CLUSTERDOWN|CROSSSLOT|EXECABORT|LOADING|MISCONF|MOVED|NOAUTH|NOPERM|NOREPLICAS|NOSESSION|NOT_LEADER|OOM|TOO_LARGE|TRYAGAIN) |^ERR (unknown (sub)?command|\S+ needs a newer release) /;
