import { assert } from "../../base/assert.ts";
import { copyRange, viewOf } from "../../base/words.ts";
import { batchHeaderBytes, batchNumberBytesMax, encodeBatchNumber } from "../../engine/executor/batch.ts";
import { isNumbered } from "../../engine/executor/item-words.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import { numberArguments } from "../../protocol/commands/families/session.ts";
import type { Origin, ReadMode } from "../contract.ts";

const none: Buffer = Buffer.alloc(0);

/** Stands among the replies of a batch for a command that waits: its reply comes when it has something (waiting/). */
export const comesLater: Buffer = Buffer.alloc(0);

/**
 * Commands that become one log entry, in the order in which they take effect. The bytes of writes are the payload of the entry.
 * Reads wait behind the writes before them; their bytes stay at this node.
 *
 *     origins   o1      o2      o1       o3
 *     places    8       ~0      41       77        place of a write in the payload, ~place of a read in #reads
 *     payload   [time][db SET a 1][db SET b 2][db DEL a]
 *     #reads    [db GET a]
 */
export class Batch {
  readonly origins: Origin[] = [];
  /** Number of items: writes and reads. */
  count = 0;
  /** The index of the batch's log entry; 0: it has none yet. */
  index = 0;
  term = 0;
  /** For a batch of reads alone: the entry that must be applied before they are answered. Infinity: not known yet. */
  readIndex: number = Number.POSITIVE_INFINITY;
  /** Cluster time when the batch was sealed. Its reads must not see keys that had expired by then. */
  sealedAtMs = 0;
  /** When the first command was added, in monotonic ms. */
  sinceMs = 0;
  /** When the batch was sealed, and when this node began to apply it, in monotonic ms; 0: it is not traced. */
  tracedMs = 0;
  committedMs = 0;
  /** The error that callers get instead of their replies, when it is their turn. */
  error: string | undefined;
  /** The error that writes get instead of their replies: the leader has logged the number of the batch without its commands. */
  refusal: string | undefined;
  /** The strictest mode of the reads, and the number of voters that they ask. */
  readMode: ReadMode = "stale";
  readQuorum = 0;
  /**
   * Voters that must hold the batch before it is answered; 0: the majority that commits it. Set to 0 when the batch is applied,
   * if its commit proves enough.
   */
  writeQuorum = 0;
  /** The reply to each item, if the batch is applied and its callers still have to wait. */
  replies: Buffer[] | undefined;
  /** All items are applied. */
  isApplied = false;
  /** The batch has left the queue. */
  isDone = false;
  /** Some of the batch may be applied already. */
  isBegun = false;
  /** The next item to be applied: a long batch is applied in several turns. */
  next = 0;
  /** A key has expired: the batch becomes an entry even without writes. */
  isTick = false;
  writes = 0;
  /** Pages of memory that the batch takes at most when it is applied: Engine.executor.hasRoomFor. */
  pages = 0;
  /** The session and the number of the batch in it; 0: it has none. */
  session = 0;
  sequence = 0;
  /** The session has admitted the batch: its items are being applied. */
  isAdmitted = false;
  /** The payload is in a log, or on its way to one, so it must not change. */
  isLogged = false;
  /** Bytes of the batch when it was sealed. */
  sealedBytes = 0;
  /** The payload of the log entry, once the batch is sealed. */
  payload: Buffer = none;

  #places = new Int32Array(64);
  readonly #slab: Slab;
  #reads: Buffer = none;
  #readBytes = 0;
  /** By how many bytes the writes have moved to make room for a number in front of them. */
  #shift = 0;

  constructor(slab: Slab) {
    this.#slab = slab;
    slab.begin();
  }

  get isEmpty(): boolean {
    return this.count === 0 && !this.isTick;
  }

  /** Bytes of writes and reads. */
  get bytes(): number {
    return this.#slab.length + this.#readBytes;
  }

  addWrite(args: Arguments, db: number, origin: Origin, pages: number = pagesAtMost(args)): void {
    this.#add(origin, this.#slab.length - batchNumberBytesMax);
    this.pages += pages;
    this.#slab.add(db, args);
    this.writes++;
  }

  /** Adds a read. `quorum` is used if the mode is "quorum". */
  addRead(args: Arguments, db: number, origin: Origin, mode: ReadMode, quorum: number): void {
    if (strictness[mode] > strictness[this.readMode]) this.readMode = mode;
    if (mode === "quorum") this.readQuorum = Math.max(this.readQuorum, quorum);
    const length = args.to - args.from + 1;
    if (this.#readBytes + length > this.#reads.length) {
      const grown = Buffer.allocUnsafeSlow(Math.max(1024, this.#readBytes + length, this.#reads.length * 2));
      this.#reads.copy(grown, 0, 0, this.#readBytes);
      this.#reads = grown;
    }
    this.#add(origin, ~this.#readBytes);
    this.#reads[this.#readBytes] = db;
    args.bytes.copy(this.#reads, this.#readBytes + 1, args.from, args.to);
    this.#readBytes += length;
  }

  /** The leader has logged the number of the batch without its writes, which get this error. */
  refuse(refusal: string): void {
    this.refusal = refusal;
    this.writeQuorum = 0;
  }

  /** The batch may be in a log. */
  get isProposed(): boolean {
    return this.index > 0 || this.sequence > 0;
  }

  /** The batch needs no log entry, since nothing in it changes data. */
  get isReadOnly(): boolean {
    return this.writes === 0 && !this.isTick;
  }

  /** Ends the batch: no more items are added. */
  seal(): void {
    if (this.isReadOnly) this.#slab.giveBack();
    else this.payload = beginningAt(batchNumberBytesMax, this.#slab.end());
  }

  /**
   * Gives the batch its number, by which members apply it only once. The number is written in front of the writes, so their
   * places within the payload move.
   */
  number(session: number, sequence: number): void {
    assert(!this.isLogged, "what is in a log has its number");
    const { bytes, from, to } = encodeBatchNumber(session, sequence);
    this.session = session;
    this.sequence = sequence;
    this.#shift = 1 + to - from;
    this.payload = beginningAt(-this.#shift, this.payload);
    this.payload.fill(0, 0, batchHeaderBytes + 1);
    bytes.copy(this.payload, batchHeaderBytes + 1, from, to);
  }

  /** Takes the number back: this node refused the batch, and no other node has it. */
  forgetNumber(): void {
    this.payload = beginningAt(this.#shift, this.payload);
    this.payload.fill(0, 0, batchHeaderBytes);
    this.session = 0;
    this.sequence = 0;
    this.#shift = 0;
  }

  /**
   * The payload to be appended to this node's log. If another log may have it already, this is a copy, since the time in it
   * will change.
   */
  takePayload(): Buffer {
    return this.isLogged ? Buffer.from(this.payload) : this.payload;
  }

  isRead(item: number): boolean {
    return this.#places[item]! < 0;
  }

  /** Where the database and the command of an item begin: of a write in `payload`, of a read in `reads`. */
  placeOf(item: number): number {
    const place = this.#places[item]!;
    return place < 0 ? ~place : place + this.#shift;
  }

  get reads(): Buffer {
    return this.#reads;
  }

  #add(origin: Origin, place: number): void {
    if (this.count === this.#places.length) {
      const grown = new Int32Array(this.count * 2);
      grown.set(this.#places);
      this.#places = grown;
    }
    this.#places[this.count++] = place;
    this.origins.push(origin);
  }
}

/** A view of the same memory that begins at another place. */
function beginningAt(offset: number, { buffer, byteOffset, length }: Buffer): Buffer {
  return Buffer.from(buffer, byteOffset + offset, length - offset);
}

/** A stricter mode keeps the promises of the laxer ones too, but a quorum read needs no leader. */
const strictness: Readonly<Record<ReadMode, number>> = { stale: 0, quorum: 1, linearizable: 2 };

/**
 * Memory for payloads, one behind the other, so that an entry needs no buffer of its own. Each has room for a number in front.
 * A payload that does not fit into the rest moves to a new slab; the old one lives as long as its payloads.
 *
 *     … payload │ number? │ time │ writes ………│ number? │ time │ writes …
 */
export class Slab {
  #bytes: Buffer = none;
  #view: DataView = viewOf(none);
  #from = 0;
  #to = 0;

  /** Length of the payload that is being written. */
  get length(): number {
    return this.#to - this.#from;
  }

  begin(): void {
    this.#from = this.#to;
    this.#reserve(batchNumberBytesMax + batchHeaderBytes);
    this.#to += batchNumberBytesMax + batchHeaderBytes;
    // The payload may be sent to another member before its time is written, so old contents of this memory are cleared.
    this.#bytes.fill(0, this.#from, this.#to);
  }

  add(db: number, args: Arguments): void {
    const length = args.to - args.from + 1;
    this.#reserve(length);
    this.#bytes[this.#to] = db;
    copyRange(args.bytes, viewOf(args.bytes), args.from, args.to, this.#bytes, this.#view, this.#to + 1);
    this.#to += length;
  }

  /** Drops the payload that was begun. */
  giveBack(): void {
    this.#to = this.#from;
  }

  end(): Buffer {
    return this.#bytes.subarray(this.#from, this.#to);
  }

  #reserve(bytes: number): void {
    if (this.#to + bytes <= this.#bytes.length) return;
    const length = this.length;
    const larger = Buffer.allocUnsafeSlow(Math.max(slabBytes, 2 * (length + bytes)));
    this.#bytes.copy(larger, 0, this.#from, this.#to);
    this.#bytes = larger;
    this.#view = viewOf(larger);
    this.#from = 0;
    this.#to = length;
  }
}

const slabBytes = 1_048_576;

/**
 * An upper bound that is quick to calculate: a page for each key that the command may set. Within a transaction, a key and its
 * value take at least eight bytes.
 */
function pagesAtMost(args: Arguments): number {
  return args.count <= 3 || isShortNumbered(args) ? 1 : (args.to - args.from) >>> 3;
}

/**
 * Whether this is a command of at most three words with a session number in front. EXEC with a command in it has at least four.
 */
function isShortNumbered(args: Arguments): boolean {
  return args.count <= numberArguments + 3 && isNumbered(args);
}
