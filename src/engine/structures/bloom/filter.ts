import {
  decodeHeader,
  encodeHeader,
  type FilterHeader,
  type FilterLayer,
  headerFields,
  isScalingWith,
  layerFields,
  probesMax,
} from "../../../rdb/bloom/header.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import type { Span } from "../../storage/trees/item.ts";
import type { CommandContext } from "../command-context.ts";
import { chunkBytes } from "../strings/string-reader.ts";
import { BitPositions } from "./bit-positions.ts";
import { Chunks } from "./chunks.ts";

/** A cursor on a Bloom filter (README.md). Changes need a call of `save`. */
export class Filter {
  /** The numbers of bits that were tested, and of words that were changed, since `open`. */
  testedBits = 0;
  changedWords = 0;
  readonly #chunks = new Chunks();
  /** The page of the encoded header, and its offset there. */
  #view!: DataView;
  #at = 0;

  /** Opens the filter of a record. With handle 0, begins a new one, which first needs `setHeader`. */
  open(keyspace: Keyspace, handle: number): this {
    this.#chunks.open(keyspace, handle);
    this.testedBits = 0;
    this.changedWords = 0;
    if (handle !== 0) this.#findHeader();
    return this;
  }

  get header(): FilterHeader {
    const bytes = this.#chunks.read(0);
    return decodeHeader(bytes, 0, bytes.length)!;
  }

  get chunkCount(): number {
    return this.#chunks.count;
  }

  get isScaling(): boolean {
    return isScalingWith(this.#field(headerFields.options))!;
  }

  get items(): number {
    return this.#field(headerFields.items);
  }

  /** The number of items that the last layer can still take. */
  get room(): number {
    const layer = this.#lastLayer;
    return this.#field(layer + layerFields.capacity) - this.#field(layer + layerFields.items);
  }

  /** An upper bound for the size of the next layer, which has more bits per item than the last one. */
  get nextLayerBytesMax(): number {
    return 2 * this.#field(headerFields.expansion) * this.#field(this.#lastLayer + layerFields.bytes);
  }

  /** The number of bits that are tested for one item at most. */
  get probes(): number {
    let probes = 0;
    for (let layer: number = headerFields.end; layer <= this.#lastLayer; layer += layerFields.end)
      probes += this.#field(layer + layerFields.probes);
    return probes;
  }

  /** Whether an item has probably been added. */
  has(item: Span): boolean {
    return this.#visit(item, false);
  }

  /** Adds an item to the last layer, which must have room. Returns false if `has` was true for it. */
  add(item: Span): boolean {
    const layer = this.#lastLayer;
    if (this.#visit(item, true)) return false;
    this.#increment(layer + layerFields.items);
    this.#increment(headerFields.items);
    return true;
  }

  /** Replaces the header. Its layers must be appended before the filter is used. */
  setHeader(header: FilterHeader): void {
    this.#chunks.put(0, encodeHeader(header));
    this.#findHeader();
  }

  /** Appends the chunks of a layer, which is empty without `bitmap`. Yields the size of each. */
  *append({ bytes }: FilterLayer, bitmap?: Buffer): Iterable<number> {
    for (let at = 0; at < bytes; at += chunkBytes) {
      const size = Math.min(chunkBytes, bytes - at);
      this.#chunks.put(this.#chunks.count, bitmap?.subarray(at, at + size) ?? zeros.subarray(0, size));
      yield size;
    }
    this.#findHeader();
  }

  /** Removes the layers that were appended, but are not in the header. */
  trim(): void {
    const { layers } = this.header;
    this.#chunks.truncate(firstChunkOf(layers, layers.length));
  }

  /** Yields the parts of bytes [from, to) of a layer, in place. With `isEditing`, the caller may change each before the next. */
  *parts(layer: number, from: number, to: number, isEditing: boolean = false): Iterable<Buffer> {
    const first = firstChunkOf(this.header.layers, layer);
    for (let start = from - (from % chunkBytes); start < to; start += chunkBytes) {
      const number = first + start / chunkBytes;
      const chunk = isEditing ? this.#chunks.edit(number) : this.#chunks.read(number);
      yield chunk.subarray(Math.max(0, from - start), to - start);
    }
  }

  /** Stores the filter at the command's first key. `deadline` applies only to a new filter. */
  save(x: CommandContext, deadline: number = 0): void {
    this.#chunks.save(x, deadline);
  }

  /** Whether any layer has all bits of an item. If none has, `isAdding` sets them in the last one. */
  #visit(item: Span, isAdding: boolean): boolean {
    positions.hash(item);
    const last = this.#lastLayer;
    for (let layer: number = headerFields.end, chunk = 1; ; layer += layerFields.end) {
      const bytes = this.#field(layer + layerFields.bytes);
      const probes = this.#field(layer + layerFields.probes);
      if (this.#probe(chunk, bytes, probes, isAdding && layer === last)) return true;
      if (layer === last) return false;
      chunk += Math.ceil(bytes / chunkBytes);
    }
  }

  /** Whether the layer that begins at `firstChunk` had all bits of the hashed item. `isAdding` sets the others. */
  #probe(firstChunk: number, bytes: number, probes: number, isAdding: boolean): boolean {
    const chunks = this.#chunks;
    const { words, firstBit, bitStep } = positions;
    const wholeChunks = (bytes / chunkBytes) | 0;
    positions.locate(probes, bytes >> 2);
    let hasAll = true;
    for (let i = 0; i < probes; i++) {
      const chunk = (words[i]! / chunkWords) | 0;
      const offset = 4 * (words[i]! - chunk * chunkWords);
      chunks.seek(firstChunk + chunk, chunk < wholeChunks);
      const word = chunks.view.getInt32(chunks.at + offset, true);
      const mask = 1 << (firstBit + i * bitStep);
      this.testedBits++;
      if ((word & mask) !== 0) continue;
      if (!isAdding) return false;
      hasAll = false;
      chunks.setWord(offset, word | mask);
      this.changedWords++;
    }
    return hasAll;
  }

  /** The offset of the last layer in the header. */
  get #lastLayer(): number {
    return headerFields.end + (this.#field(headerFields.layers) - 1) * layerFields.end;
  }

  #field(offset: number): number {
    return this.#view.getUint32(this.#at + offset, true);
  }

  /** Increments a field. The first of several calls may copy the header, and the next one finds the copy. */
  #increment(offset: number): void {
    this.#findHeader();
    this.#chunks.setWord(offset, this.#field(offset) + 1);
  }

  /** Must be called after a change, which may have moved the header. */
  #findHeader(): void {
    const chunks = this.#chunks;
    chunks.seek(0);
    this.#view = chunks.view;
    this.#at = chunks.at;
  }
}

function firstChunkOf(layers: readonly FilterLayer[], layer: number): number {
  return layers.slice(0, layer).reduce((sum, { bytes }) => sum + Math.ceil(bytes / chunkBytes), 1);
}

const chunkWords: number = chunkBytes / 4;
const positions = new BitPositions(probesMax);
const zeros: Buffer = Buffer.alloc(chunkBytes);
