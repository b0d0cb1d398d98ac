import { assert } from "../../base/assert.ts";
import { limits } from "../../base/limits.ts";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import { roomBefore } from "../../engine/state/long-arguments/joined-command.ts";
import { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/row.ts";
import { commandOf, committing } from "../../protocol/commands/table.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import { FULL, LATER, type Origin, type Request, type Verdict } from "../contract.ts";
import { partLost } from "../trouble.ts";
import type { WriteQueue } from "./write-queue.ts";

/**
 * Brings commands with a long argument into the log, in entries between which those of other clients find their place:
 *
 *     SET key ‹64 MiB› ─► KVORUM PART ‹256 KiB› ─► KVORUM PART ‹256 KiB› … ─► KVORUM JOIN SET key ─► the client's reply
 *
 * Only the last entry changes data. If a part is lost, nothing was applied.
 */
export class LongWrites {
  readonly #queue: WriteQueue;
  /** Names this start of this node: ids of long arguments begin with it. */
  readonly #label: string;
  readonly #underWay = new Map<Origin, LongWrite>();
  #count = 0;

  constructor(queue: WriteQueue, label: string) {
    this.#queue = queue;
    this.#label = label;
  }

  /** Whether a long write of this origin is under way. Then its next command is refused, until `drain`. */
  refuses(origin: Origin): boolean {
    if (this.#underWay.size === 0) return false;
    const write = this.#underWay.get(origin);
    if (write !== undefined) write.hasRefused = true;
    return write !== undefined;
  }

  /**
   * Takes a command whose longest argument has this index, and keeps its bytes until it is answered. `pages`: the memory that
   * the command may take.
   */
  submit(request: Request, longest: number, quorum: number, pages: number): Verdict {
    const { origin } = request;
    if (this.#underWay.size >= limits.longWritesMax) return this.#queue.later(origin);
    const id = `${this.#label}:${++this.#count}`;
    const write = new LongWrite(this.#queue, request, { id, longest, quorum, pages }, () =>
      this.#underWay.delete(origin),
    );
    this.#underWay.set(origin, write);
    write.goOn();
    return LATER;
  }
}

interface LongWriteParts {
  readonly id: string;
  /** Index of the long argument. */
  readonly longest: number;
  readonly quorum: number;
  readonly pages: number;
}

/** One command with a long argument. Stands for its client in the queue, until all parts are applied. */
class LongWrite implements Origin {
  readonly out: ReplyWriter = new ReplyWriter();
  readonly isGone = false;
  /** The client has offered another command meanwhile. */
  hasRefused = false;
  readonly #queue: WriteQueue;
  readonly #args: Arguments = new Arguments();
  readonly #db: number;
  readonly #origin: Origin;
  readonly #parts: LongWriteParts;
  readonly #onEnd: () => void;
  readonly #argument: Buffer;
  readonly #room: number;
  #sent = 0;
  /** Parts that are not applied yet. */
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
    this.#room = roomBefore(args, parts.longest, keyOf(command, args));
    queue.reservedPages += parts.pages;
  }

  get isWaiting(): boolean {
    return this.#pending > 0;
  }

  /** Offers the next parts; after the last one, the command itself. */
  goOn(): void {
    // If the client is gone, the parts that are there expire.
    if (!this.#isOver && this.#origin.isGone) this.#end();
    if (this.#isOver) return;
    while (this.#sent < this.#argument.length) if (!this.#offerPart()) return;
    if (this.#pending === 0) this.#offerCommand();
  }

  #offerPart(): boolean {
    if (this.#pending >= limits.partsUnderWay) return false;
    // The rest of the batch is for other clients.
    if (this.#queue.open.bytes > limits.batchBytesMax / 2) {
      this.#queue.later(this);
      return false;
    }
    const part = this.#argument.subarray(this.#sent, this.#sent + limits.partBytes);
    const numbers = [this.#room, this.#argument.length, this.#sent].map(String);
    const args = encodeArguments(
      [...wordsOf("KVORUM", "PART", this.#parts.id, ...numbers), part],
      partMemory,
    );
    // A part takes no pages of the data: others must not wait for them.
    if (this.#queue.addWrite(args, 0, this, this.#parts.quorum, 0) === FULL) return false;
    this.#pending++;
    this.#sent += part.length;
    return true;
  }

  #offerCommand(): void {
    const { id, longest, quorum, pages } = this.#parts;
    const words = Array.from({ length: this.#args.count }, (_, i) =>
      i === longest ? Buffer.alloc(0) : this.#args.copyOf(i),
    );
    const args = encodeArguments([...wordsOf("KVORUM", "JOIN", id, String(longest)), ...words]);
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
      this.goOn();
      return;
    }
    this.#end();
    if (this.#origin.isGone) return;
    this.#origin.out.error(partLost);
    this.#origin.answered();
    if (this.hasRefused) this.#origin.drain();
  }

  drain(): void {
    this.goOn();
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

/** Each part is written here, and copied by the queue: new memory would cost more than the copy. */
const partMemory: Buffer = Buffer.allocUnsafeSlow(limits.partBytes + 4_096);

/** Index of the longest argument, if the command has to come in parts because of it; else 0. */
export function longestOf(command: Command, args: Arguments): number {
  if (args.to - args.from <= limits.wholeArgumentBytesMax || command.route !== "write") return 0;
  // A transaction is one item of the log.
  if (command.carriesAt !== undefined && args.is(command.carriesAt, committing.name)) return 0;
  let longest = 0;
  for (let i = 1; i < args.count; i++) if (args.lengthOf(i) > args.lengthOf(longest)) longest = i;
  return args.lengthOf(longest) > limits.wholeArgumentBytesMax ? longest : 0;
}

/** Index of the first key. */
function keyOf(command: Command, args: Arguments): number {
  if (command.carriesAt === undefined) return command.firstKey;
  const inner = new Arguments();
  inner.takeRest(args, command.carriesAt);
  return command.carriesAt + commandOf(inner).firstKey;
}

function wordsOf(...words: readonly string[]): Buffer[] {
  return words.map((word) => Buffer.from(word, "latin1"));
}
