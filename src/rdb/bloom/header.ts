import { limits } from "../../base/limits.ts";
import { viewOf } from "../../base/words.ts";

/** One bitmap of a Bloom filter, with the parameters that determine the bits of an item. */
export interface FilterLayer {
  readonly capacity: number;
  readonly items: number;
  readonly errorRate: number;
  readonly bitsPerItem: number;
  /** The number of bits that each item sets. */
  readonly probes: number;
  /** The size of the bitmap, which is a multiple of 8. */
  readonly bytes: number;
}

/** A Bloom filter without its bitmaps. Items are added to the last layer. */
export interface FilterHeader {
  /** Whether a full filter gets another layer. */
  readonly isScaling: boolean;
  /** The capacity of a new layer relative to the previous one. */
  readonly expansion: number;
  readonly layers: readonly FilterLayer[];
}

/**
 * The offsets in an encoded header, which is the first reply of BF.SCANDUMP. The header's own fields are followed by
 * those of each layer. All numbers are little-endian.
 */
export const headerFields = { items: 0, layers: 8, options: 12, expansion: 16, end: 20 } as const;
export const layerFields = {
  bytes: 0,
  bits: 8,
  items: 16,
  errorRate: 24,
  bitsPerItem: 32,
  probes: 40,
  capacity: 44,
  /** The binary logarithm of `bits` in a filter of RedisBloom 2.0 or earlier; otherwise 0. */
  exponent: 52,
  end: 53,
} as const;

/** The options for a 64-bit hash, and for sizes that are not rounded to a power of two. Older filters lack one or both. */
const currentOptions = 5;
const nonScalingOption = 8;
/** The error rate halves with each layer, and a double can be halved only this often. */
const layersMax = 1_074;
/** The probes at the lowest error rate. */
export const probesMax = 1_075;

export function optionsOf({ isScaling }: FilterHeader): number {
  return currentOptions | (isScaling ? 0 : nonScalingOption);
}

/** Whether a filter with these options scales; undefined if it uses an earlier hash or sizing. */
export function isScalingWith(options: number): boolean | undefined {
  return options === currentOptions || (options === (currentOptions | nonScalingOption) ? false : undefined);
}

/** Returns the number of probes with the fewest false positives. The constant is ln 2, with the digits that Redis uses. */
export function probesFor(bitsPerItem: number): number {
  // biome-ignore lint/suspicious/noApproximativeNumericConstant: Math.LN2 is another double
  return Math.ceil(0.693147180559945 * bitsPerItem);
}

export function totalOf(layers: readonly FilterLayer[], field: "capacity" | "items" | "bytes"): number {
  return layers.reduce((sum, layer) => sum + layer[field], 0);
}

/** Whether kvorum can store a filter. All of its sizes and counts then fit into 32 bits. */
export function isStorable(layers: readonly FilterLayer[]): boolean {
  return (
    layers.length <= layersMax &&
    totalOf(layers, "bytes") <= limits.filterBytesMax &&
    totalOf(layers, "capacity") < 2 ** 32
  );
}

/** Whether an untrusted header is consistent, and has this total number of items. */
export function isValidHeader({ isScaling, expansion, layers }: FilterHeader, items: number): boolean {
  const isValid = (layer: FilterLayer): boolean =>
    layer.capacity >= Math.max(1, layer.items) &&
    layer.errorRate > 0 &&
    layer.errorRate < 1 &&
    layer.probes >= 1 &&
    layer.probes <= probesMax &&
    layer.probes === probesFor(layer.bitsPerItem) &&
    layer.bytes > 0 &&
    layer.bytes % 8 === 0;
  const hasExpansion = expansion < 2 ** 32 && (expansion > 0 || !isScaling);
  return hasExpansion && layers.length > 0 && layers.every(isValid) && totalOf(layers, "items") === items;
}

/** Encodes the header of a filter for which `isStorable` holds. */
export function encodeHeader(header: FilterHeader): Buffer {
  const { layers } = header;
  const bytes = Buffer.alloc(headerFields.end + layers.length * layerFields.end);
  bytes.writeUInt32LE(totalOf(layers, "items"), headerFields.items);
  bytes.writeUInt32LE(layers.length, headerFields.layers);
  bytes.writeUInt32LE(optionsOf(header), headerFields.options);
  bytes.writeUInt32LE(header.expansion, headerFields.expansion);
  for (const [i, layer] of layers.entries()) {
    const at = headerFields.end + i * layerFields.end;
    for (const field of ["bytes", "items", "probes", "capacity"] as const)
      bytes.writeUInt32LE(layer[field], at + layerFields[field]);
    bytes.writeUIntLE(8 * layer.bytes, at + layerFields.bits, 6);
    bytes.writeDoubleLE(layer.errorRate, at + layerFields.errorRate);
    bytes.writeDoubleLE(layer.bitsPerItem, at + layerFields.bitsPerItem);
  }
  return bytes;
}

/** Decodes the header in bytes[from, to). Returns undefined if it is damaged, or that of an older kind of filter. */
export function decodeHeader(bytes: Buffer, from: number, to: number): FilterHeader | undefined {
  const view = viewOf(bytes);
  const u32 = (at: number): number => view.getUint32(at, true);
  const u64 = (at: number): number => u32(at) + u32(at + 4) * 2 ** 32;
  const count = (to - from - headerFields.end) / layerFields.end;
  if (count < 1 || count > layersMax || count !== u32(from + headerFields.layers)) return undefined;
  const layers: FilterLayer[] = [];
  for (let at = from + headerFields.end; at < to; at += layerFields.end) {
    const size = u64(at + layerFields.bytes);
    if (u64(at + layerFields.bits) !== 8 * size || bytes[at + layerFields.exponent] !== 0) return undefined;
    layers.push({
      capacity: u64(at + layerFields.capacity),
      items: u64(at + layerFields.items),
      errorRate: view.getFloat64(at + layerFields.errorRate, true),
      bitsPerItem: view.getFloat64(at + layerFields.bitsPerItem, true),
      probes: u32(at + layerFields.probes),
      bytes: size,
    });
  }
  const isScaling = isScalingWith(u32(from + headerFields.options));
  if (isScaling === undefined) return undefined;
  const header = { isScaling, expansion: u32(from + headerFields.expansion), layers };
  return isValidHeader(header, u64(from + headerFields.items)) ? header : undefined;
}
