import { limits } from "../../../base/limits.ts";
import {
  denseBytes,
  headerBytes,
  isDense,
  markChanged,
  markDense,
  registerCount,
  registerOf,
  setRegister,
  writeHeader,
} from "./registers.ts";
import {
  eachRun,
  longRun,
  runBytes,
  runLength,
  runRank,
  runRankMax,
  runValuesMax,
  runZerosMax,
  shortRunLengths,
  valueRun,
} from "./sparse.ts";
import { packUnion } from "./union.ts";

/** Maximum size of a valid sparse HyperLogLog, since each run covers at least one register. */
const sparseBytesMax: number = headerBytes + 2 * registerCount;

/**
 * A mutable copy of a HyperLogLog, which a command changes and then writes back. It splits and merges sparse
 * runs exactly as Redis does, so it produces the same bytes, which depend on insertion order.
 */
export class Sketch {
  /** The serialized HyperLogLog, in bytes[0, length). */
  bytes: Buffer = Buffer.alloc(sparseBytesMax + 8);
  length = 0;
  /** The size above which the sparse encoding is converted when it grows. */
  denseAboveBytes: number = limits.sparseSketchBytesMax;
  #spare: Buffer = Buffer.alloc(sparseBytesMax + 8);
  /**
   * Cached search position: a search for a register at or after `#resumeIndex` may start with the run at
   * offset `#resumeAt`, whose first register is `#resumeFirst`.
   */
  #resumeIndex = 0;
  #resumeAt = headerBytes;
  #resumeFirst = 0;

  /** Resets to an empty HyperLogLog. */
  clear(): void {
    writeHeader(this.bytes);
    this.length = headerBytes + writeZeros(this.bytes, headerBytes, registerCount);
    this.#resume(0, headerBytes, 0);
  }

  /** Loads a HyperLogLog from bytes [start, end). Returns false if it exceeds the maximum sparse size. */
  load(bytes: Buffer, start: number, end: number): boolean {
    if (end - start > sparseBytesMax) return false;
    bytes.copy(this.bytes, 0, start, end);
    this.length = end - start;
    this.#resume(0, headerBytes, 0);
    return true;
  }

  get isDense(): boolean {
    return isDense(this.bytes, 0);
  }

  /**
   * Raises a register to `rank` if it is lower. Returns whether it changed, or undefined if the data is
   * corrupt.
   */
  raise(index: number, rank: number): boolean | undefined {
    if (this.isDense) return this.#raiseDense(index, rank);
    const raised = rank <= runRankMax ? this.#raiseSparse(index, rank) : "no room";
    if (raised !== "no room") return raised;
    return this.makeDense() ? this.#raiseDense(index, rank) : undefined;
  }

  /** Converts to the dense encoding. Returns false if the runs are corrupted. */
  makeDense(): boolean {
    if (this.isDense) return true;
    const target = this.#spare.fill(0, 0, denseBytes);
    this.bytes.copy(target, 0, 0, headerBytes);
    markDense(target);
    const isWhole = eachRun(this.bytes, 0, this.length, (first, length, rank) => {
      if (rank === 0) return;
      for (let i = first; i < first + length; i++) setRegister(target, 0, i, rank);
    });
    if (!isWhole) return false;
    this.#spare = this.bytes;
    this.bytes = target;
    this.length = denseBytes;
    return true;
  }

  /** Switches to the dense encoding and sets all registers to those of the union. */
  setToUnion(): void {
    markDense(this.bytes);
    this.length = denseBytes;
    packUnion(this.bytes);
  }

  #raiseDense(index: number, rank: number): boolean {
    if (rank <= registerOf(this.bytes, 0, index)) return false;
    setRegister(this.bytes, 0, index, rank);
    markChanged(this.bytes, 0);
    return true;
  }

  #resume(index: number, at: number, first: number): void {
    this.#resumeIndex = index;
    this.#resumeAt = at;
    this.#resumeFirst = first;
  }

  #raiseSparse(index: number, rank: number): boolean | undefined | "no room" {
    const { bytes, length } = this;
    if (index < this.#resumeIndex) this.#resume(0, headerBytes, 0);
    let at = this.#resumeAt;
    /** The distance in registers from the start of the run at `at` to the target register. */
    let left = index - this.#resumeFirst;
    // Offsets of the two runs before the target register's run. The changed run may merge with `nearer` but
    // never with `farther`, so the next search can resume at `farther`.
    let nearer = -1;
    let farther = -1;
    while (at < length) {
      const short = shortRunLengths[bytes[at]!]!;
      const count = short === 0 ? runLength(bytes, at, length) : short;
      if (left < count) break;
      left -= count;
      farther = nearer;
      nearer = at;
      at += short === 0 ? 2 : 1;
    }
    if (at >= length) return undefined;
    if (farther < 0) this.#resume(0, headerBytes, 0);
    else {
      const between = runLength(bytes, farther, length) + runLength(bytes, nearer, length);
      this.#resume(index, farther, index - left - between);
    }
    const old = runRank(bytes, at);
    if (old >= rank) return false;
    if (!this.#split(at, old, left, rank, runLength(bytes, at, length) - left - 1)) return "no room";
    this.#joinRuns(nearer < 0 ? headerBytes : nearer);
    markChanged(bytes, 0);
    return true;
  }

  /**
   * Splits the run at `at` around one register, which has `left` registers before it and `right` after it.
   */
  #split(at: number, old: number, left: number, rank: number, right: number): boolean {
    let size = writeRun(parts, 0, old, left);
    size += writeRun(parts, size, rank, 1);
    size += writeRun(parts, size, old, right);
    const { bytes } = this;
    const replaced = runBytes(bytes, at);
    const length = this.length + size - replaced;
    if (size > replaced && length > this.denseAboveBytes) return false;
    bytes.copyWithin(at + size, at + replaced, this.length);
    for (let i = 0; i < size; i++) bytes[at + i] = parts[i]!;
    this.length = length;
    return true;
  }

  /**
   * Merges adjacent runs of the same rank. Checks only five runs from `from` on, to produce the same bytes as
   * Redis.
   */
  #joinRuns(from: number): void {
    const { bytes } = this;
    let at = from;
    for (let checks = 0; checks < 5 && at < this.length; checks++) {
      const next = at + runBytes(bytes, at);
      const rank = runRank(bytes, at);
      const isPair = rank > 0 && next < this.length && runRank(bytes, next) === rank;
      const joined = isPair ? runLength(bytes, at, next) + runLength(bytes, next, this.length) : Infinity;
      if (joined <= runValuesMax) {
        writeRun(bytes, at, rank, joined);
        bytes.copyWithin(next, next + 1, this.length);
        this.length--;
      } else {
        at = next;
      }
    }
  }
}

/** Scratch buffer for the runs that replace a split run. */
const parts = new Uint8Array(8);

/** Writes `count` registers of the same rank as one run. Returns the number of bytes written. */
function writeRun(bytes: Uint8Array, at: number, rank: number, count: number): number {
  if (count === 0) return 0;
  if (rank === 0) return writeZeros(bytes, at, count);
  bytes[at] = valueRun | ((rank - 1) << 2) | (count - 1);
  return 1;
}

function writeZeros(bytes: Uint8Array, at: number, count: number): number {
  if (count <= runZerosMax) {
    bytes[at] = count - 1;
    return 1;
  }
  bytes[at] = longRun | ((count - 1) >>> 8);
  bytes[at + 1] = count - 1;
  return 2;
}
