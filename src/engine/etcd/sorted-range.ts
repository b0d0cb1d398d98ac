import { ProtobufWriter } from "../../base/protobuf.ts";
import { stepsPerCopiedKeyValue, stepsPerElement } from "../costs.ts";
import type { Budget, Steps } from "../executor/long/budget.ts";
import type { KeyRange } from "../state/history/key-range.ts";
import { KeyVersion } from "../state/history/key-version.ts";
import type { State } from "../state/state.ts";
import { Span } from "../storage/trees/item.ts";
import { compacted, ResponseTooLarge } from "./fault.ts";
import { keyOverheadBytes, writeKeyValue } from "./key-value.ts";
import { type RangeReader, stepsPerKeyRead } from "./range-reader.ts";
import { descending, isFiltered, isWanted, type RangeRequest } from "./requests.ts";
import type { ResponseWriter } from "./response.ts";

/**
 * Sorts the keys of a range, then writes them up to the limit. Returns whether there are more. Ties stay in
 * key order.
 */
export function* writeSorted(
  state: State,
  request: RangeRequest,
  range: KeyRange,
  reader: RangeReader,
  writer: ResponseWriter,
): Steps<boolean> {
  const { limit, sortTarget, sortOrder, keysOnly } = request;
  const { budget, spend } = reader;
  // Without a sort order, etcd sorts only the first limit + 1 keys, unless it filters by revision.
  const sortedMax = limit > 0 && sortOrder === 0 && !isFiltered(request) ? limit : Number.POSITIVE_INFINITY;
  // Engine versions before 8 counted all values toward the size limit. Their log entries must fail at the same
  // size when replayed.
  const countsValues = sortTarget === targets.value || !state.rules.largeEtcdRequests;
  const found = new SortKeys(sortTarget, reader);
  let bytes = 0;
  yield* reader.forEach(range, false, (key, version) => {
    if (!isWanted(request, version)) return true;
    if (sortTarget === targets.value && version.isValueOmitted) throw compacted();
    if (countsValues) spend(version.value.stepsToFormat());
    const valueBytes = countsValues ? version.value.length : 0;
    spend(stepsPerCopiedKeyValue + valueBytes);
    bytes += key.length + valueBytes + keyOverheadBytes;
    if (bytes > writer.bytesMax) throw new ResponseTooLarge(writer.bytesMax);
    found.add(key, version);
    return found.count <= sortedMax;
  });
  const { count } = found;
  const stepsPerLevel = count * stepsPerElement + (found.isByNumber ? 0 : bytes >>> 1);
  spend((32 - Math.clz32(count)) * stepsPerLevel);
  const sign = sortOrder === descending ? -1 : 1;
  const order = yield* mergeSort(count, (a, b) => sign * found.compare(a, b), stepsPerLevel / count, budget);
  const [key, version] = [new Span(), new KeyVersion()];
  for (const index of order.subarray(0, limit || count)) {
    reader.read(found.readKey(index, key), version);
    const formatSteps = keysOnly ? 0 : version.value.stepsToFormat();
    spend(formatSteps);
    const valueBytes = keysOnly ? 0 : version.value.length;
    if (!countsValues) spend(valueBytes);
    writeKeyValue(writer, 2, key, version, keysOnly);
    writer.checkSize();
    if (budget.spend(stepsPerKeyRead + key.length + valueBytes + formatSteps)) yield;
  }
  return limit > 0 && count > limit;
}

/** Copies of keys, added in key order, each with the field to sort by. There is no object per key. */
class SortKeys {
  readonly #target: number;
  readonly #reader: RangeReader;
  /** Each key, followed by its value if that is the field to sort by, unless it is in `#uncopied`. */
  readonly #bytes = new ProtobufWriter();
  /** The offset of each key in `#bytes`, and then the end of the last entry. */
  readonly #starts: number[] = [0];
  /** The number to sort by, or else the offset of the key's end. */
  readonly #fields: number[] = [];
  /** The lengths of the large strings by position. They are compared in the store, because copies would double the memory. */
  readonly #uncopied = new Map<number, number>();
  readonly #key = new Span();
  readonly #version = new KeyVersion();

  constructor(target: number, reader: RangeReader) {
    this.#target = target;
    this.#reader = reader;
  }

  get count(): number {
    return this.#fields.length;
  }

  get isByNumber(): boolean {
    return this.#target >= targets.version && this.#target <= targets.modified;
  }

  add(key: Span, { version, created, modified, value }: KeyVersion): void {
    const bytes = this.#bytes;
    const target = this.#target;
    bytes.raw(key.bytes.subarray(key.from, key.to));
    if (this.isByNumber)
      this.#fields.push(
        target === targets.version ? version : target === targets.created ? created : modified,
      );
    else this.#fields.push(bytes.length);
    if (target === targets.value) {
      if (value.length > copiedBytesMax && value.stepsToFormat() === 0)
        this.#uncopied.set(this.count - 1, value.length);
      else bytes.raw(value.bytes.subarray(value.from, value.to));
    }
    this.#starts.push(bytes.length);
  }

  readKey(index: number, into: Span): Span {
    const end = this.isByNumber ? this.#starts[index + 1]! : this.#fields[index]!;
    return into.set(this.#bytes.buffer, this.#starts[index]!, end);
  }

  /** Compares two entries. The result is negative if the first is less. */
  compare(a: number, b: number): number {
    const fields = this.#fields;
    if (this.isByNumber) return fields[a]! - fields[b]!;
    if (this.#target !== targets.value) return a - b;
    if (this.#uncopied.has(a) || this.#uncopied.has(b)) {
      const length = Math.min(this.#lengthOf(a), this.#lengthOf(b));
      return this.#comparable(a, length).compare(this.#comparable(b, length));
    }
    const { buffer } = this.#bytes;
    return buffer.compare(buffer, fields[b]!, this.#starts[b + 1]!, fields[a]!, this.#starts[a + 1]!);
  }

  #lengthOf(index: number): number {
    return this.#uncopied.get(index) ?? this.#starts[index + 1]! - this.#fields[index]!;
  }

  /** Returns enough of an entry's value to compare it with one of `operandBytes`. */
  #comparable(index: number, operandBytes: number): Buffer {
    if (!this.#uncopied.has(index))
      return this.#bytes.buffer.subarray(this.#fields[index], this.#starts[index + 1]);
    this.#reader.read(this.readKey(index, this.#key), this.#version);
    if (this.#version.isValueOmitted) throw compacted();
    return this.#version.value.comparable(operandBytes);
  }
}

/** Returns the indexes below `count` in stable sorted order. One comparison costs `steps`. */
function* mergeSort(
  count: number,
  compare: (a: number, b: number) => number,
  steps: number,
  budget: Budget,
): Steps<Uint32Array> {
  let order = new Uint32Array(count).map((_, index) => index);
  let merged = new Uint32Array(count);
  for (let width = 1; width < count; width *= 2) {
    for (let start = 0; start < count; start += 2 * width) {
      const middle = Math.min(start + width, count);
      const end = Math.min(middle + width, count);
      for (let at = start, left = start, right = middle; at < end; at++) {
        const takesLeft = right === end || (left < middle && compare(order[left]!, order[right]!) <= 0);
        merged[at] = order[takesLeft ? left++ : right++]!;
        if (budget.spend(steps)) yield;
      }
    }
    [order, merged] = [merged, order];
  }
  return order;
}

/** Comparing a longer value is charged more than it takes to look up its key. */
const copiedBytesMax = 1_024;
/** The values of etcd's SortTarget enum. Any other value sorts by key. */
const targets = { version: 1, created: 2, modified: 3, value: 4 } as const;
