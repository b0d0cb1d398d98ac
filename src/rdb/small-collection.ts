import { type Int64, parseInt64 } from "../base/int64.ts";
import { formatDouble } from "../base/math/double.ts";
import type { Output } from "./output.ts";
import { intsetHeadBytes } from "./packed/intset.ts";
import { Listpack } from "./packed/listpack.ts";
import { ListpackWriter } from "./packed/write-listpack.ts";
import { Text } from "./text.ts";
import { type ValueKind, valueTypes } from "./value.ts";
import type { RdbVersion } from "./version.ts";

/**
 * The default limits up to which Redis uses a compact encoding for a collection. A hash field and its value
 * count as two entries, as do a sorted set member and its score.
 */
const hashEntriesMax = 1_024;
const zsetEntriesMax = 256;
const setEntriesMax = 128;
const numbersMax = 512;
const entryBytesMax = 64;
const listBytesMax = 8_192;

/**
 * Buffers a collection for as long as it is small enough for a compact Redis encoding (listpack or intset),
 * which is written as one string.
 */
export class SmallCollection {
  readonly #version: RdbVersion;
  readonly #listpack = new ListpackWriter();
  #kind: ValueKind = "set";
  /** The members of a set, as long as all of them are integers. */
  #numbers: Int64[] = [];

  constructor(version: RdbVersion) {
    this.#version = version;
  }

  begin(kind: ValueKind): void {
    this.#kind = kind;
    this.#numbers = [];
    this.#listpack.clear();
  }

  /**
   * Adds an element. Returns false, without adding it, if the collection would become too large for a compact
   * encoding.
   */
  add(bytes: Buffer, from: number, to: number): boolean {
    if (!this.#fits(bytes, from, to)) return false;
    this.#listpack.text(bytes, from, to);
    return true;
  }

  addScore(score: number): void {
    const storesAsInteger =
      Number.isInteger(score) && Math.abs(score) <= integerScoreMax && !Object.is(score, -0);
    if (storesAsInteger) {
      this.#listpack.number(Number.isSafeInteger(score) ? score : BigInt(score));
      return;
    }
    const text = Buffer.from(formatDouble(score), "latin1");
    this.#listpack.text(text, 0, text.length);
  }

  /** Writes the collection's type code through `writeType`, then its compact encoding. */
  write(out: Output, writeType: (type: number) => void): void {
    const isIntset = this.#kind === "set" && this.#isNumeric;
    if (isIntset) this.#packNumbers();
    else this.#listpack.finish();
    writeType(isIntset ? valueTypes.setIntset : packedTypes[this.#kind]);
    if (this.#kind === "list") {
      // Quicklist header: node count 1, then container type 2 (listpack).
      out.length(1);
      out.length(2);
    }
    const packed = this.#listpack.out;
    out.text(packed.bytes, 0, packed.end);
  }

  /** Returns a reader over the added elements. For a sorted set, members and scores alternate. */
  entries(): Listpack {
    this.#listpack.finish();
    const all = new Text();
    all.set(this.#listpack.out.bytes, 0, this.#listpack.out.end);
    return new Listpack(all, 0);
  }

  #fits(bytes: Buffer, from: number, to: number): boolean {
    const size = to - from;
    const { count } = this.#listpack;
    if (this.#kind === "set") return this.#fitsInSet(bytes, from, to);
    if (this.#version < 10) return false;
    if (this.#kind === "list") return this.#listpack.out.end + size < listBytesMax;
    return size <= entryBytesMax && count < (this.#kind === "hash" ? hashEntriesMax : zsetEntriesMax);
  }

  #fitsInSet(bytes: Buffer, from: number, to: number): boolean {
    const { count } = this.#listpack;
    const number = this.#isNumeric ? parseInt64(bytes, from, to) : undefined;
    if (number !== undefined) {
      this.#numbers.push(number);
      return count < numbersMax;
    }
    return this.#version >= 11 && to - from <= entryBytesMax && count < setEntriesMax;
  }

  get #isNumeric(): boolean {
    return this.#numbers.length === this.#listpack.count;
  }

  #packNumbers(): void {
    const numbers = this.#numbers.sort((a, b) => (a < b ? -1 : 1));
    const widest = Math.max(numberBytes(numbers[0] ?? 0), numberBytes(numbers.at(-1) ?? 0));
    const { out } = this.#listpack;
    out.end = 0;
    out.reserve(intsetHeadBytes + numbers.length * widest);
    out.integer(widest, 4);
    out.integer(numbers.length, 4);
    for (const number of numbers) {
      if (widest === 8) out.int64(number);
      else out.integer(Number(number), widest);
    }
  }
}

/** Largest absolute score that is stored as an integer. Larger ones are stored as strings. */
const integerScoreMax: number = 2 ** 62;

const packedTypes: Readonly<Record<ValueKind, number>> = {
  string: valueTypes.string,
  list: valueTypes.listNodes,
  set: valueTypes.setListpack,
  hash: valueTypes.hashListpack,
  zset: valueTypes.zsetListpack,
};

function numberBytes(value: Int64): number {
  if (value >= -(2 ** 15) && value < 2 ** 15) return 2;
  return value >= -(2 ** 31) && value < 2 ** 31 ? 4 : 8;
}
