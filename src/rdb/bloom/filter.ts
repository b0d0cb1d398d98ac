import { limits } from "../../base/limits.ts";
import { type RdbInput, readLength, readText, type Steps } from "../input.ts";
import { enterPart, moduleId, partKinds } from "../module-parts.ts";
import type { Output } from "../output.ts";
import { skipTexts } from "../skip-value.ts";
import { Text } from "../text.ts";
import {
  type FilterHeader,
  type FilterLayer,
  isScalingWith,
  isStorable,
  isValidHeader,
  optionsOf,
  totalOf,
} from "./header.ts";

/** The module type of Bloom filters in Redis. Valkey's type has another name, and another hash. */
export const filterType = "MBbloom--";
export const filterVersion = 4;
export const filterId: Buffer = moduleId(filterType, filterVersion);

export interface BloomFilter extends FilterHeader {
  /** The bits of each layer. */
  readonly bitmaps: readonly Buffer[];
}

export const damagedFilter = "a damaged Bloom filter";
export const olderFilter = "a Bloom filter with the hash or sizing of RedisBloom 2.0 or earlier";

export function oversizedFilter(bytesMax: number = limits.filterBytesMax): string {
  return `a Bloom filter of more than ${bytesMax} bytes, 1,074 layers or 2^32 items`;
}

/**
 * Reads the parts of a filter that follow its module ID, except for the end marker. If kvorum cannot store the filter,
 * stops before a part, and returns a description instead.
 */
export function* readFilter(input: RdbInput): Steps<BloomFilter | string> {
  const items = yield* readUnsigned(input);
  const count = yield* readUnsigned(input);
  const isScaling = isScalingWith(yield* readUnsigned(input));
  if (isScaling === undefined) return olderFilter;
  const expansion = yield* readUnsigned(input);
  const bytesMax = Math.min(limits.filterBytesMax, input.textBytesMax);
  const layers: FilterLayer[] = [];
  const bitmaps: Buffer[] = [];
  while (layers.length < count) {
    const capacity = yield* readUnsigned(input);
    const errorRate = yield* readDouble(input);
    const probes = yield* readUnsigned(input);
    const bitsPerItem = yield* readDouble(input);
    const bytes = (yield* readUnsigned(input)) / 8;
    if ((yield* readUnsigned(input)) !== 0) return damagedFilter;
    if (totalOf(layers, "bytes") + bytes > bytesMax) return oversizedFilter(bytesMax);
    const bitmap = yield* readBitmap(input, bytes);
    if (bitmap?.length !== bytes) return damagedFilter;
    bitmaps.push(bitmap);
    layers.push({ capacity, errorRate, probes, bitsPerItem, bytes, items: yield* readUnsigned(input) });
    if (!isStorable(layers)) return oversizedFilter(bytesMax);
  }
  const filter = { isScaling, expansion, layers, bitmaps };
  return isValidHeader(filter, items) ? filter : damagedFilter;
}

function* readUnsigned(input: RdbInput): Steps<number> {
  yield* enterPart(input, partKinds.unsigned);
  return yield* readLength(input);
}

function* readDouble(input: RdbInput): Steps<number> {
  yield* enterPart(input, partKinds.double);
  while (!input.hasBytes(8)) yield;
  return input.double();
}

/** Returns a copy of the next string, or skips it if it is longer than `bytesMax`. */
function* readBitmap(input: RdbInput, bytesMax: number): Steps<Buffer | undefined> {
  yield* enterPart(input, partKinds.string);
  while (input.textLength() < 0) yield;
  if (input.textLength() > bytesMax) {
    yield* skipTexts(input, 1);
    return undefined;
  }
  const text = new Text();
  yield* readText(input, text);
  if (text.bytes === input.bytes) text.keep();
  return text.bytes.subarray(text.from, text.to);
}

/** Writes a filter from its module ID on. `writeBitmap` writes the bits of a layer as one RDB string, and may yield. */
export function* writeFilter(
  out: Output,
  header: FilterHeader,
  writeBitmap: (layer: number) => Iterable<void>,
): Iterable<void> {
  const unsigned = (...values: number[]): void => {
    for (const value of values) {
      out.length(partKinds.unsigned);
      out.length(value);
    }
  };
  const double = (value: number): void => {
    out.length(partKinds.double);
    out.double(value);
  };
  const { layers } = header;
  out.raw(filterId, 0, filterId.length);
  unsigned(totalOf(layers, "items"), layers.length, optionsOf(header), header.expansion);
  for (const [i, layer] of layers.entries()) {
    unsigned(layer.capacity);
    double(layer.errorRate);
    unsigned(layer.probes);
    double(layer.bitsPerItem);
    unsigned(8 * layer.bytes, 0);
    out.length(partKinds.string);
    yield* writeBitmap(i);
    unsigned(layer.items);
  }
  out.length(partKinds.end);
}
