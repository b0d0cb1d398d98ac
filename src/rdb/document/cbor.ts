import { viewOf } from "../../base/words.ts";
import { costs } from "../costs.ts";
import type { Text } from "../text.ts";
import { bfloat16, float16, shortestFloat16, shortestFloat32 } from "./floats.ts";
import type { JsonText } from "./json-text.ts";

/**
 * Converts a document of Redis 8.8 to JSON text. The format is CBOR (RFC 8949) with definite lengths, in which
 * arrays of numbers may be little-endian typed arrays (RFC 8746). Calls `refuse` if the data is corrupt.
 */
export function readCbor(cbor: Text, json: JsonText, refuse: (what: string) => never): void {
  new CborReader(cbor, json, refuse).document();
}

const majors = { unsigned: 0, negative: 1, bytes: 2, text: 3, array: 4, map: 5, tag: 6 } as const;

interface TypedArray {
  readonly elementBytes: number;
  readonly isDouble?: true;
  read(view: DataView, at: number): number | bigint;
}

const typedArrays = new Map<number, TypedArray>([
  [64, { elementBytes: 1, read: (view, at) => view.getUint8(at) }],
  [69, { elementBytes: 2, read: (view, at) => view.getUint16(at, true) }],
  [70, { elementBytes: 4, read: (view, at) => view.getUint32(at, true) }],
  [71, { elementBytes: 8, read: (view, at) => view.getBigUint64(at, true) }],
  [72, { elementBytes: 1, read: (view, at) => view.getInt8(at) }],
  [77, { elementBytes: 2, read: (view, at) => view.getInt16(at, true) }],
  [78, { elementBytes: 4, read: (view, at) => view.getInt32(at, true) }],
  [79, { elementBytes: 8, read: (view, at) => view.getBigInt64(at, true) }],
  [84, doubles(2, (view, at) => shortestFloat16(view.getUint16(at, true), float16))],
  [85, doubles(4, (view, at) => shortestFloat32(view.getFloat32(at, true)))],
  [86, doubles(8, (view, at) => view.getFloat64(at, true))],
  // RFC 8746 has no tag for bfloat16, so Redis chose this one.
  [65_536, doubles(2, (view, at) => shortestFloat16(view.getUint16(at, true), bfloat16))],
]);

function doubles(elementBytes: number, read: TypedArray["read"]): TypedArray {
  return { elementBytes, isDouble: true, read };
}

class CborReader {
  readonly #bytes: Buffer;
  readonly #view: DataView;
  readonly #end: number;
  readonly #json: JsonText;
  readonly #refuse: (what: string) => never;
  #at: number;

  constructor({ bytes, from, to }: Text, json: JsonText, refuse: (what: string) => never) {
    this.#bytes = bytes;
    this.#view = viewOf(bytes);
    this.#at = from;
    this.#end = to;
    this.#json = json;
    this.#refuse = (what) => refuse(`a JSON document with ${what}`);
  }

  document(): void {
    this.#value();
    if (this.#at < this.#end) this.#refuse("bytes after its end");
  }

  #value(): void {
    const head = this.#head();
    const major = head >>> 5;
    if (major === majors.unsigned) this.#json.integer(this.#argument(head));
    else if (major === majors.negative) this.#json.integer(-1n - BigInt(this.#argument(head)));
    else if (major === majors.text) this.#string(head);
    else if (major === majors.array) this.#array(this.#length(head));
    else if (major === majors.map) this.#object(this.#length(head));
    else if (major === majors.tag) this.#typedArray(this.#length(head));
    else this.#simple(head);
  }

  #simple(head: number): void {
    const json = this.#json;
    if (head === 0xf4) json.ascii("false");
    else if (head === 0xf5) json.ascii("true");
    else if (head === 0xf6) json.ascii("null");
    // A double is written in the shortest of three widths that holds it exactly.
    else if (head === 0xf9) json.double(float16(this.#view.getUint16(this.#take(2))));
    else if (head === 0xfa) json.double(this.#view.getFloat32(this.#take(4)));
    else if (head === 0xfb) json.double(this.#view.getFloat64(this.#take(8)));
    else this.#refuse(`the unsupported CBOR item ${head}`);
  }

  #string(head: number): void {
    const from = this.#take(this.#length(head));
    this.#json.string(this.#bytes, from, this.#at);
  }

  #array(count: number): void {
    this.#json.open("[");
    for (let i = 0; i < count; i++) {
      if (i > 0) this.#json.ascii(",");
      this.#value();
    }
    this.#json.close("]");
  }

  #object(count: number): void {
    this.#json.open("{");
    for (let i = 0; i < count; i++) {
      if (i > 0) this.#json.ascii(",");
      const head = this.#head();
      if (head >>> 5 !== majors.text) this.#refuse("a member name that is not a string");
      this.#string(head);
      this.#json.ascii(":");
      this.#value();
    }
    this.#json.close("}");
  }

  #typedArray(tag: number): void {
    const { elementBytes, isDouble, read } =
      typedArrays.get(tag) ?? this.#refuse(`the unknown CBOR tag ${tag}`);
    const head = this.#head();
    if (head >>> 5 !== majors.bytes) this.#refuse("a typed array that is not a byte string");
    const from = this.#take(this.#length(head));
    if ((this.#at - from) % elementBytes !== 0) this.#refuse("a typed array that ends within an element");
    const json = this.#json;
    json.open("[");
    for (let at = from; at < this.#at; at += elementBytes) {
      if (at > from) json.ascii(",");
      if (isDouble && elementBytes < 8) json.spend(costs.shortestDecimal);
      const element = read(this.#view, at);
      if (isDouble) json.double(Number(element));
      else json.integer(element);
    }
    json.close("]");
  }

  /** Reads the first byte of an item: a 3-bit major type, and 5 bits that hold its argument or give its size. */
  #head(): number {
    return this.#bytes[this.#take(1)]!;
  }

  #argument(head: number): number | bigint {
    const info = head & 31;
    if (info < 24) return info;
    if (info === 24) return this.#view.getUint8(this.#take(1));
    if (info === 25) return this.#view.getUint16(this.#take(2));
    if (info === 26) return this.#view.getUint32(this.#take(4));
    if (info === 27) return this.#view.getBigUint64(this.#take(8));
    return this.#refuse(`the unsupported CBOR item ${head}`);
  }

  #length(head: number): number {
    return Number(this.#argument(head));
  }

  /** Consumes `count` bytes, and returns the offset of the first. */
  #take(count: number): number {
    if (count > this.#end - this.#at) this.#refuse("an incomplete value");
    this.#at += count;
    return this.#at - count;
  }
}
