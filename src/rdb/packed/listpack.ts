import type { Text } from "../text.ts";
import { Entries } from "./entries.ts";

/**
 * The listpack encoding, used for small collections since Redis 7.
 *
 *     u32 total bytes | u16 entry count | entries | 0xff
 *
 *     entry    0nnnnnnn                            an integer from 0 to 127
 *              10nnnnnn …                          a string of n bytes
 *              110nnnnn + 1 byte                   a 13-bit integer, big-endian
 *              1110nnnn + 1 byte …                 a string of n bytes, length big-endian
 *              0xf0 u32 …                          a string
 *              0xf1 i16, 0xf2 i24, 0xf3 i32, 0xf4 i64
 *              followed by the entry's length, 7 bits per byte, for reverse traversal
 *
 * Integers are little-endian unless stated otherwise.
 */
export const listpackHeadBytes = 6;
export const listpackEnd = 0xff;

export class Listpack extends Entries {
  constructor(packed: Text, fileOffset: number) {
    super(packed, listpackHeadBytes, "listpack", fileOffset);
    if (this.view.getUint32(packed.from, true) !== packed.to - packed.from) this.refuse("has another length");
  }

  override next(into: Text): boolean {
    this.need(1);
    const { at, view } = this;
    const first = this.bytes[at]!;
    if (first === listpackEnd) return false;
    if (first < 0x80) {
      into.setInteger(first);
      this.at++;
    } else if (first < 0xc0) {
      this.at++;
      this.take(into, first & 63);
    } else if (first < 0xe0) {
      this.need(2);
      into.setInteger((((first << 8) | this.bytes[at + 1]!) << 19) >> 19);
      this.at += 2;
    } else if (first < 0xf0) {
      this.need(2);
      this.at += 2;
      this.take(into, ((first & 15) << 8) | this.bytes[at + 1]!);
    } else if (first === 0xf0) {
      this.need(5);
      this.at += 5;
      this.take(into, view.getUint32(at + 1, true));
    } else this.#number(into, first);
    this.at += backBytes(this.at - at);
    return true;
  }

  #number(into: Text, form: number): void {
    if (form > 0xf4) this.refuse(`has an entry in the unknown form ${form}`);
    const size = form === 0xf4 ? 8 : form - 0xef;
    this.need(1 + size);
    const at = this.at + 1;
    if (form === 0xf1) into.setInteger(this.view.getInt16(at, true));
    else if (form === 0xf2) into.setInteger(this.view.getInt32(at - 1, true) >> 8);
    else if (form === 0xf3) into.setInteger(this.view.getInt32(at, true));
    else into.setInt64(this.view, at);
    this.at = at + size;
  }
}

/** Size of the trailing length field of an entry of `size` bytes. */
export function backBytes(size: number): number {
  if (size < 128) return 1;
  if (size < 16_383) return 2;
  if (size < 2_097_151) return 3;
  return size < 268_435_455 ? 4 : 5;
}
