import { firstIndexWhere } from "../../base/binary-search.ts";
import { type Spend, stepsPerCommand } from "../costs.ts";
import type { Budget, Steps } from "../executor/long/budget.ts";
import type { KeyRange, VisitKey } from "../state/history/key-range.ts";
import { KeyVersion } from "../state/history/key-version.ts";
import type { State } from "../state/state.ts";
import { kinds } from "../storage/trees/head.ts";
import { Span } from "../storage/trees/item.ts";
import { keyAfter, RangeReader, stepsPerKeyRead } from "./range-reader.ts";
import type { PutRequest } from "./requests.ts";

/** A put, the delete of one key, or the delete of a range. */
export type Write =
  | { readonly kind: "put"; readonly request: PutRequest }
  | { readonly kind: "delete"; readonly key: Buffer }
  | { readonly kind: "deleteRange"; readonly range: KeyRange };

/** A range of keys. With `put`, it is the one key of that pending put. */
interface Piece extends KeyRange {
  readonly put?: PutRequest;
}

/**
 * The writes of an etcd request that are not applied yet. The later operations of the request read the stored
 * keys through it, and so see these writes:
 *
 *     stored    a  b  c  d  e  f
 *     pending      └delete┘    put f, put g
 *     read      a           e  f' g
 */
export class PendingWrites {
  /** The writes in the order of their operations. */
  readonly writes: Write[] = [];
  readonly #state: State;
  /** The ranges whose stored keys the writes replace or delete. They are sorted and do not overlap. */
  readonly #covered: Piece[] = [];
  /** The number of writes that `#covered` includes. Most requests read nothing after a write, so it is updated on demand. */
  #coveredWrites = 0;

  constructor(state: State) {
    this.#state = state;
  }

  /** Adds the delete of a range, without the parts that earlier writes have deleted. */
  deleteRange(range: KeyRange): void {
    for (const piece of this.piecesOf(range))
      this.writes.push(
        piece.put ? { kind: "delete", key: piece.from } : { kind: "deleteRange", range: piece },
      );
  }

  /** Removes all writes and returns them. */
  take(): Write[] {
    if (this.#coveredWrites > 0) this.#covered.length = this.#coveredWrites = 0;
    return this.writes.splice(0);
  }

  /** Reads one key. */
  read(key: Buffer, into: KeyVersion): void {
    const keyspace = this.#state.etcdKeyspace;
    const covered = this.#update();
    const piece = covered[firstEndingAfter(covered, key)];
    if (piece === undefined || piece.from.compare(key) > 0)
      into.readRecord(keyspace, keyspace.find(key, 0, key.length));
    else if (piece.put === undefined) into.readRecord(keyspace, 0);
    else this.#readPut(piece.put, into);
  }

  /** Returns a reader of the keys. */
  reader(spend: Spend, budget: Budget): RangeReader {
    return new PendingReader(this.#state, this, spend, budget);
  }

  /** Divides a range, in key order, into pending puts and the parts that no write affects. */
  piecesOf({ from, to }: KeyRange): Piece[] {
    const covered = this.#update();
    const pieces: Piece[] = [];
    if (!isBefore(from, to)) return pieces;
    let next: Buffer | undefined = from;
    for (let at = firstEndingAfter(covered, from); at < covered.length; at++) {
      const piece = covered[at]!;
      if (!isBefore(piece.from, to)) break;
      if (isBefore(next!, piece.from)) pieces.push({ from: next!, to: piece.from });
      if (piece.put) pieces.push(piece);
      next = piece.to;
    }
    if (next !== undefined && isBefore(next, to)) pieces.push({ from: next, to });
    return pieces;
  }

  /** Reads the version that a put will create. A request cannot put a key that it has already written. */
  #readPut({ key, value, lease, ignoresValue, ignoresLease }: PutRequest, into: KeyVersion): void {
    const keyspace = this.#state.etcdKeyspace;
    into.readRecord(keyspace, keyspace.peek(key, 0, key.length));
    into.modified = this.#state.revision + 1;
    if (!into.exists) into.created = into.modified;
    into.version = into.exists ? into.version + 1 : 1;
    into.exists = true;
    into.kind = kinds.string;
    if (!ignoresValue) into.value.set(value, 0, value.length);
    if (!ignoresLease) into.lease = lease;
  }

  #update(): readonly Piece[] {
    for (; this.#coveredWrites < this.writes.length; this.#coveredWrites++) {
      const write = this.writes[this.#coveredWrites]!;
      if (write.kind === "deleteRange") this.#cover(write.range);
      else if (write.kind === "delete") this.#cover({ from: write.key, to: keyAfter(write.key) });
      else this.#cover({ from: write.request.key, to: keyAfter(write.request.key), put: write.request });
    }
    return this.#covered;
  }

  /** Adds a piece that overlaps no other, or replaces the put of the same key. Adjacent deletes are merged. */
  #cover(piece: Piece): void {
    const covered = this.#covered;
    let start = firstEndingAfter(covered, piece.from);
    let end = covered[start]?.from.equals(piece.from) ? start + 1 : start;
    if (piece.put) {
      covered.splice(start, end - start, piece);
      return;
    }
    let { from, to } = piece;
    const [left, right] = [covered[start - 1], covered[end]];
    if (left && !left.put && left.to!.equals(from)) from = covered[--start]!.from;
    if (right && !right.put && to?.equals(right.from)) to = covered[end++]!.to;
    covered.splice(start, end - start, { from, to });
  }
}

/** Reads the current keys as they will be after the pending writes. */
class PendingReader extends RangeReader {
  readonly #pending: PendingWrites;

  constructor(state: State, pending: PendingWrites, spend: Spend, budget: Budget) {
    super(state, 0, spend, budget);
    this.#pending = pending;
  }

  override *forEach(range: KeyRange, isReversed: boolean, visit: VisitKey): Steps {
    const pieces = this.#pending.piecesOf(range);
    let continues = true;
    const visitAndRecord: VisitKey = (key, version) => {
      continues = visit(key, version);
      return continues;
    };
    for (const piece of isReversed ? pieces.reverse() : pieces) {
      if (piece.put === undefined) yield* super.forEach(piece, isReversed, visitAndRecord);
      else {
        this.#pending.read(piece.from, putVersion);
        visitAndRecord(putKey.set(piece.from, 0, piece.from.length), putVersion);
      }
      if (!continues) return;
      if (this.budget.spend(stepsPerKeyRead + (piece.put ? putVersion.value.length : 0))) yield;
    }
  }

  override *count(range: KeyRange): Steps<number> {
    let count = 0;
    for (const piece of this.#pending.piecesOf(range)) {
      this.spend(stepsPerCommand);
      if (this.budget.spend(stepsPerCommand)) yield;
      count += piece.put ? 1 : yield* super.count(piece);
    }
    return count;
  }

  override read({ bytes, from, to }: Span, into: KeyVersion): void {
    this.#pending.read(bytes.subarray(from, to), into);
  }
}

function firstEndingAfter(pieces: readonly Piece[], key: Buffer): number {
  return firstIndexWhere(pieces, ({ to }) => isBefore(key, to));
}

/** Whether a key is before the end of a range. An undefined `end` is after all keys. */
function isBefore(key: Buffer, end: Buffer | undefined): boolean {
  return end === undefined || key.compare(end) < 0;
}

const putKey: Span = new Span();
const putVersion: KeyVersion = new KeyVersion();
