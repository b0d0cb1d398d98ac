import { assert } from "../../base/assert.ts";
import { limits } from "../../base/limits.ts";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import { reservedBytes } from "../../engine/state/long-arguments/joined-command.ts";
import { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { commandOf, execCommand } from "../../protocol/commands/table.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import { FULL, LATER, type Origin, type Request, type Verdict } from "../contract.ts";
import { partLost } from "../errors.ts";
import type { WriteQueue } from "./write-queue.ts";

/**
 * Splits a command with a very large argument into several log entries, so that other clients' entries can be
 * interleaved:
 *
 *     SET key ‹64 MiB› ─► KVORUM PART ‹256 KiB› ─► KVORUM PART ‹256 KiB› … ─► KVORUM JOIN SET key ─► the client's reply
 *
 * Only the last entry changes data. If a part is lost, nothing is applied.
 */
export class LongWrites {
  readonly #queue: WriteQueue;
  /** Identifies this node and process. It prefixes the IDs of split arguments to make them unique. */
  readonly #label: string;
  readonly #inFlight = new Map<Origin, LongWrite>();
  #count = 0;

  constructor(queue: WriteQueue, label: string) {
    this.#queue = queue;
    this.#label = label;
  }

  /**
   * Whether a split write of this origin (client connection) is in flight. If so, its next command must wait
   * until `drain` is called.
   */
  refuses(origin: Origin): boolean {
    if (this.#inFlight.size === 0) return false;
    const write = this.#inFlight.get(origin);
    if (write !== undefined) write.hasRefused = true;
    return write !== undefined;
  }

  /**
   * Accepts a command whose longest argument is at index `longest`, and references its bytes until it is
   * answered. `pages` is the maximum number of memory pages that it can allocate.
   */
  submit(request: Request, longest: number, quorum: number, pages: number): Verdict {
    const { origin } = request;
    if (this.#inFlight.size >= limits.longWritesMax) return this.#queue.later(origin);
    const id = `${this.#label}:${++this.#count}`;
    const write = new LongWrite(this.#queue, request, { id, longest, quorum, pages }, () =>
      this.#inFlight.delete(origin),
    );
    this.#inFlight.set(origin, write);
    write.advance();
    return LATER;
  }
}

interface LongWriteParts {
  readonly id: string;
  /** Index of the argument to split. */
  readonly longest: number;
  readonly quorum: number;
  readonly pages: number;
}

/** One command that is being logged in parts. It receives the replies to its parts until all are applied. */
class LongWrite implements Origin {
  readonly out: ReplyWriter = new ReplyWriter();
  readonly isGone = false;
  /** Whether the client has submitted another command meanwhile, and so needs `drain`. */
  hasRefused = false;
  readonly #queue: WriteQueue;
  readonly #args: Arguments = new Arguments();
  readonly #db: number;
  readonly #origin: Origin;
  readonly #parts: LongWriteParts;
  readonly #onEnd: () => void;
  readonly #argument: Buffer;
  readonly #headroom: number;
  #sent = 0;
  /** Number of submitted parts that are not applied yet. */
  #pending = 0;
  #isOver = false;

  constructor(
    queue: WriteQueue,
    { command, args, db, origin }: Request,
    parts: LongWriteParts,
    onEnd: () => void,
  ) {
    this.#queue = queue;
    this.#args.takeRest(args, 0);
    this.#db = db;
    this.#origin = origin;
    this.#parts = parts;
    this.#onEnd = onEnd;
    this.#argument = args.bytes.subarray(args.start[parts.longest]!, args.end[parts.longest]!);
    this.#headroom = reservedBytes(args, parts.longest, keyOf(command, args));
    queue.reservedPages += parts.pages;
  }

  get isWaiting(): boolean {
    return this.#pending > 0;
  }

  /** Submits the next parts, and after the last one the command itself. */
  advance(): void {
    // If the client has disconnected, just stop. The parts that are already stored will expire.
    if (!this.#isOver && this.#origin.isGone) this.#end();
    if (this.#isOver) return;
    while (this.#sent < this.#argument.length) if (!this.#offerPart()) return;
    if (this.#pending === 0) this.#offerCommand();
  }

  #offerPart(): boolean {
    if (this.#pending >= limits.partsInFlight) return false;
    // The current batch is half full, so leave the rest of it to other clients.
    if (this.#queue.open.bytes > limits.batchBytesMax / 2) {
      this.#queue.later(this);
      return false;
    }
    const part = this.#argument.subarray(this.#sent, this.#sent + limits.partBytes);
    const numbers = [this.#headroom, this.#argument.length, this.#sent].map(String);
    const args = encodeArguments(
      [...buffersOf("KVORUM", "PART", this.#parts.id, ...numbers), part],
      partMemory,
    );
    // A part allocates no data pages, so it reserves none that other writes would have to wait for.
    if (this.#queue.addWrite(args, 0, this, this.#parts.quorum, 0) === FULL) return false;
    this.#pending++;
    this.#sent += part.length;
    return true;
  }

  #offerCommand(): void {
    const { id, longest, quorum, pages } = this.#parts;
    const commandArgs = Array.from({ length: this.#args.count }, (_, i) =>
      i === longest ? Buffer.alloc(0) : this.#args.copyOf(i),
    );
    const args = encodeArguments([...buffersOf("KVORUM", "JOIN", id, String(longest)), ...commandArgs]);
    if (this.#queue.addWrite(args, this.#db, this.#origin, quorum, pages) === FULL) {
      this.#queue.later(this);
      return;
    }
    this.#end();
    if (this.hasRefused) this.#origin.drain();
  }

  answered(): void {
    this.#pending--;
    if (this.#isOver) return;
    if (this.out.errors === 0) {
      this.out.truncate(0);
      this.advance();
      return;
    }
    this.#end();
    if (this.#origin.isGone) return;
    this.#origin.out.error(partLost);
    this.#origin.answered();
    if (this.hasRefused) this.#origin.drain();
  }

  drain(): void {
    this.advance();
  }

  perform(): void {}

  progressed(): void {}

  #end(): void {
    assert(!this.#isOver, "a long write releases its pages once");
    this.#isOver = true;
    this.#queue.reservedPages -= this.#parts.pages;
    this.#args.clear();
    this.#onEnd();
  }
}

/**
 * Scratch buffer for encoding a part, which the queue then copies. Allocating one each time would cost more
 * than the copy.
 */
const partMemory: Buffer = Buffer.allocUnsafeSlow(limits.partBytes + 4_096);

/** Returns the index of the longest argument if the command must be split because of it, and 0 otherwise. */
export function longestOf(command: Command, args: Arguments): number {
  if (args.to - args.from <= limits.wholeArgumentBytesMax || command.route !== "write") return 0;
  // A transaction is a single item in the log and cannot be split.
  if (command.wrappedCommandAt !== undefined && args.is(command.wrappedCommandAt, execCommand.name)) return 0;
  let longest = 0;
  for (let i = 1; i < args.count; i++) if (args.lengthOf(i) > args.lengthOf(longest)) longest = i;
  return args.lengthOf(longest) > limits.wholeArgumentBytesMax ? longest : 0;
}

/** Returns the index of the command's first key. */
function keyOf(command: Command, args: Arguments): number {
  if (command.wrappedCommandAt === undefined) return command.firstKey;
  const inner = new Arguments();
  inner.takeRest(args, command.wrappedCommandAt);
  return command.wrappedCommandAt + commandOf(inner).firstKey;
}

function buffersOf(...words: readonly string[]): Buffer[] {
  return words.map((word) => Buffer.from(word, "latin1"));
}
