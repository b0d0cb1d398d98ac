import { limits } from "../../base/limits.ts";
import type { Engine } from "../../engine/engine.ts";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import type { Clock } from "../../platform/clock.ts";
import { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import { encodeCall } from "../caller.ts";
import type { Condition } from "../condition.ts";
import { LATER, type Origin, type Request, type Verdict } from "../contract.ts";
import { outOfMemory, partLost } from "../errors.ts";
import { Hold } from "../hold.ts";
import { maxPagesOf } from "./batch.ts";
import type { EntryPrefix } from "./entry-prefix.ts";
import { joinCommand, type Split } from "./split.ts";
import type { WriteQueue } from "./write-queue.ts";

export interface LongWritesParts {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly queue: WriteQueue;
  readonly entryPrefix: EntryPrefix;
  readonly condition: Condition;
  /** Identifies this node and process. It prefixes the IDs of split writes to make them unique. */
  readonly label: string;
}

/**
 * Replicates a large write in several log entries, so that other clients' entries can be interleaved:
 *
 *     SET key ‹64 MiB› ─► KVORUM PART ‹256 KiB› ─► KVORUM PART ‹256 KiB› … ─► KVORUM JOIN SET key ─► the client's reply
 *
 * Only the last entry changes data. If a part is lost, nothing is applied. The write timeout applies to each
 * entry separately, so a write of any size succeeds as long as it makes progress.
 */
export class LongWrites {
  readonly #parts: LongWritesParts;
  /** The unfinished writes in order of arrival. The first `limits.longWritesMax` are being replicated. */
  readonly #writes = new Map<Origin, LongWrite>();
  #lastNumber = 0;
  #isStarting = false;

  constructor(parts: LongWritesParts) {
    this.#parts = parts;
  }

  /** Whether a split write of this origin is unfinished. */
  has(origin: Origin): boolean {
    return this.#writes.size > 0 && this.#writes.has(origin);
  }

  /** Returns a function that tells whether any of the writes that are unfinished now still is. */
  watchUnfinished(): () => boolean {
    const writes = [...this.#writes];
    return () => writes.some(([origin, write]) => this.#writes.get(origin) === write);
  }

  /** Accepts a write, and references its bytes until it is answered. */
  submit(request: Request, split: Split, quorum: number): Verdict {
    const { origin } = request;
    // Disconnected clients no longer count towards `maxmemory-clients`, so release their writes now.
    for (const [other, write] of this.#writes)
      if (other.isGone && !write.isStarted) this.#writes.delete(other);
    const id = `${this.#parts.label}:${++this.#lastNumber}`;
    const onEnd = (): void => {
      this.#writes.delete(origin);
      this.#parts.queue.held.release(origin);
      this.#startNext();
    };
    this.#writes.set(origin, new LongWrite(this.#parts, request, { ...split, id, quorum }, onEnd));
    this.#startNext();
    return LATER;
  }

  /** Fails the writes that were accepted before `beforeMs`, if this member has completed no write since then. */
  expire(beforeMs: number): void {
    const { queue } = this.#parts;
    if (this.#writes.size === 0 || queue.writtenMs > beforeMs) return;
    // The error must not overtake the replies to earlier commands.
    for (const write of this.#writes.values())
      if (write.sinceMs < Math.min(beforeMs, queue.oldestMs)) write.fail(partLost);
  }

  #startNext(): void {
    // A write may end as soon as it starts. The loop below then continues with the next one.
    if (this.#isStarting) return;
    this.#isStarting = true;
    let running = 0;
    for (const [origin, write] of this.#writes) {
      if (!write.isStarted) write.start();
      if (this.#writes.has(origin) && ++running === limits.longWritesMax) break;
    }
    this.#isStarting = false;
  }
}

interface Upload extends Split {
  readonly id: string;
  readonly quorum: number;
}

/** One write that is being logged in parts. It receives the replies to its parts until all are applied. */
class LongWrite implements Origin {
  readonly out: ReplyWriter = new ReplyWriter();
  readonly isGone = false;
  /** When the write was accepted, in monotonic ms. */
  readonly sinceMs: number;
  isStarted = false;
  readonly hold: Hold = new Hold(() => this.#continue());
  readonly #parts: LongWritesParts;
  readonly #command: Command;
  readonly #args: Arguments = new Arguments();
  readonly #db: number;
  readonly #origin: Origin;
  readonly #upload: Upload;
  readonly #onEnd: () => void;
  #sent = 0;
  /** Number of submitted parts that are not applied yet. */
  #pending = 0;
  /** "aborting": the write has failed, and the command that releases its parts is not queued yet. */
  #phase: "sending" | "aborting" | "over" = "sending";

  constructor(
    parts: LongWritesParts,
    { command, args, db, origin }: Request,
    upload: Upload,
    onEnd: () => void,
  ) {
    this.#parts = parts;
    this.sinceMs = parts.clock.monotonicMs();
    this.#command = command;
    this.#args.takeRest(args, 0);
    this.#db = db;
    this.#origin = origin;
    this.#upload = upload;
    this.#onEnd = onEnd;
  }

  get isWaiting(): boolean {
    return this.#pending > 0;
  }

  start(): void {
    this.isStarted = true;
    this.#advance();
  }

  /** Submits the next parts, and after the last one the command itself. */
  #advance(): void {
    if (this.#origin.isGone || this.#parts.condition.hasFailed) {
      this.fail(partLost);
      return;
    }
    while (this.#sent < this.#upload.bytes.length) if (!this.#offerPart()) return;
    if (this.#pending === 0) this.#offerCommand();
  }

  #offerPart(): boolean {
    const { queue } = this.#parts;
    const { id, bytes, headroom } = this.#upload;
    if (this.#pending >= limits.partsInFlight) return false;
    // The current batch is half full, so leave the rest of it to other clients.
    if (queue.open.bytes > limits.batchBytesMax / 2) {
      queue.held.add(this);
      return false;
    }
    const part = bytes.subarray(this.#sent, this.#sent + limits.partBytes);
    const words = ["KVORUM", "PART", id, headroom, bytes.length, this.#sent];
    const args = encodeArguments(
      [...words.map((word) => Buffer.from(`${word}`, "latin1")), part],
      partMemory,
    );
    // A part allocates no data pages, so it reserves none that other writes would have to wait for.
    if (!this.#offer(args, 0, this, 0)) return false;
    this.#pending++;
    this.#sent += part.length;
    queue.expect(bytes.length - this.#sent);
    return true;
  }

  #offerCommand(): void {
    const { engine, queue, entryPrefix } = this.#parts;
    const { id, index, quorum } = this.#upload;
    // Other writes have allocated pages since this one was admitted.
    if (!engine.executor.hasRoomFor(this.#command, this.#args, queue.pages)) {
      if (queue.isIdle) this.fail(outOfMemory);
      else queue.held.add(this);
      return;
    }
    if (!queue.accepts(quorum)) {
      queue.held.add(this);
      return;
    }
    entryPrefix.addSettings(
      { command: this.#command, args: this.#args, db: this.#db, origin: this.#origin },
      quorum,
      true,
    );
    const join = joinCommand(id, this.#args, index);
    const pages = maxPagesOf(index === 0 ? this.#args : join);
    queue.addWrite(join, this.#db, this.#origin, quorum, pages);
    this.#phase = "over";
    this.#onEnd();
  }

  /** Queues a command. If the queue has no capacity, returns false and continues later. */
  #offer(args: Arguments, db: number, origin: Origin, pages: number): boolean {
    const { queue } = this.#parts;
    const isQueued = queue.offer(args, db, origin, this.#upload.quorum, pages);
    if (!isQueued) queue.held.add(this);
    return isQueued;
  }

  fail(error: string): void {
    const origin = this.#origin;
    this.#phase = "aborting";
    this.#offerAbort();
    this.#onEnd();
    if (origin.isGone) return;
    origin.out.error(error);
    origin.answered();
  }

  /** Tells the members to release the stored parts. */
  #offerAbort(): void {
    if (this.#sent > 0 && !this.#parts.condition.hasFailed) {
      if (!this.#offer(encodeCall(["KVORUM", "ABORT", this.#upload.id]), 0, this, 0)) return;
      this.#pending++;
    }
    this.#phase = "over";
  }

  answered(): void {
    this.#pending--;
    if (this.#phase !== "sending") return;
    if (this.out.errors > 0) {
      this.fail(partLost);
      return;
    }
    this.out.truncate(0);
    this.#advance();
  }

  #continue(): void {
    if (this.#phase === "sending") this.#advance();
    else if (this.#phase === "aborting") this.#offerAbort();
  }

  perform(): void {}

  progressed(): void {}
}

/**
 * Scratch buffer for encoding a part, which the queue then copies. Allocating one each time would cost more
 * than the copy.
 */
const partMemory: Buffer = Buffer.allocUnsafeSlow(limits.partBytes + 4_096);
