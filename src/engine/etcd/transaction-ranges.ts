import { stepsPerWalkedKey } from "../costs.ts";
import type { Steps } from "../executor/long/budget.ts";
import type { State } from "../state/state.ts";
import type { PendingWrites } from "./pending-writes.ts";
import { checkRevision, writeRange } from "./range.ts";
import { ReplyBounds } from "./reply-bounds.ts";
import type { RangeRequest } from "./requests.ts";
import type { ResponseWriter } from "./response.ts";
import type { WorkMeter } from "./work-meter.ts";
import type { EtcdWrites } from "./writes.ts";

/**
 * Thrown if range reads were skipped (see `maySkip` below) and their replies might have exceeded the size
 * limit. The transaction must then be executed again without skipping.
 */
export class InexactReply extends Error {}

/**
 * Writes the replies to the ranges of one transaction. A range that is repeated with no write in between is
 * read once.
 */
export class TransactionRanges {
  readonly #state: State;
  readonly #writer: ResponseWriter;
  readonly #meter: WorkMeter;
  readonly #pending: PendingWrites;
  readonly #maySkip: boolean;
  #replies: Map<string, Buffer> | undefined;
  #bounds: ReplyBounds | undefined;
  /** Upper bound for the total bytes of the skipped range replies. */
  #skippedBytes = 0;

  /**
   * `maySkip` allows skipping range reads. Set it only if the reply is unused and no work limit applies, as
   * when a log entry of release 0.1.0 is replayed.
   */
  constructor(state: State, writer: ResponseWriter, { meter, pending }: EtcdWrites, maySkip: boolean) {
    this.#state = state;
    this.#writer = writer;
    this.#meter = meter;
    this.#pending = pending;
    this.#maySkip = maySkip;
  }

  /** Writes the fields of a RangeResponse. `revision` includes the transaction's writes so far. */
  *answer(request: RangeRequest, revision: number): Steps {
    const writer = this.#writer;
    const { spend, budget } = this.#meter;
    const pending = this.#pending.writes.length > 0 ? this.#pending : undefined;
    if (request.rangeEnd === undefined) {
      yield* writeRange(this.#state, request, revision, writer, { spend, pending });
      return;
    }
    const { key, rangeEnd, ...options } = request;
    const name = `${Object.values(options)} ${key.length} ${key.toString("latin1")}${rangeEnd.toString("latin1")}`;
    this.#replies ??= new Map();
    const known = this.#replies.get(name);
    if (known !== undefined) {
      spend(known.length);
      writer.raw(known);
    } else if (!this.#skip(request, revision)) {
      const start = writer.size;
      yield* writeRange(this.#state, request, revision, writer, { spend, budget, pending });
      const reply = writer.size - start <= cachedBytesMax ? writer.copyFrom(start) : undefined;
      if (reply !== undefined) this.#replies.set(name, reply);
    }
  }

  /**
   * Invalidates the cached replies; call it after each write. `putBytes` is the size of a put's key and
   * value.
   */
  changed(putBytes: number = 0): void {
    this.#replies = undefined;
    if (putBytes > 0) this.#bounds?.put(putBytes);
  }

  /** Throws InexactReply if the skipped ranges may have made the reply too long. */
  checkSkipped(): void {
    if (this.#skippedBytes > 0 && this.#writer.size + this.#skippedBytes > this.#writer.bytesMax)
      throw new InexactReply();
  }

  #skip(request: RangeRequest, revision: number): boolean {
    const state = this.#state;
    // Skipping needs `ReplyBounds`, which reads all keys. That pays off only once the transaction has done as
    // much work itself.
    const worthwhile =
      (state.etcdKeyspace.records + state.history.countChanges(state.etcdDatabase)) * stepsPerWalkedKey;
    if (!this.#maySkip || this.#meter.steps < worthwhile) return false;
    this.#bounds ??= new ReplyBounds(state);
    const { matching, reply } = this.#bounds.of(request);
    if (matching > this.#writer.bytesMax) return false;
    checkRevision(state, request.revision, revision);
    this.#skippedBytes += reply;
    return true;
  }
}

/** Maximum bytes of a cached range reply. Copying a larger one costs about as much as reading it again. */
const cachedBytesMax = 1_048_576;
