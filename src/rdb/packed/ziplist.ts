import type { Text } from "../text.ts";
import { Entries } from "./entries.ts";

/**
 * The ziplist encoding, used for small collections before Redis 7.
 *
 *     u32 total bytes | u32 offset of the last entry | u16 entry count | entries | 0xff
 *
 *     entry    length of the previous entry: a byte, or 0xfe and u32
 *              00nnnnnn …                          a string of n bytes
 *              01nnnnnn + 1 byte …                 a string of n bytes, length big-endian
 *              0x80 u32 …                          a string, length big-endian
 *              0xc0 i16, 0xd0 i32, 0xe0 i64, 0xf0 i24, 0xfe i8
 *              0xf1 to 0xfd                        the integers 0 to 12
 */
export class Ziplist extends Entries {
  constructor(packed: Text, fileOffset: number) {
    super(packed, 10, "ziplist", fileOffset);
    if (this.view.getUint32(packed.from, true) !== packed.to - packed.from) this.refuse("has another length");
  }

  override next(into: Text): boolean {
    this.need(1);
    const before = this.bytes[this.at]!;
    if (before === 0xff) return false;
    this.at += before === 0xfe ? 5 : 1;
    this.need(1);
    const { at } = this;
    const first = this.bytes[at]!;
    if (first < 0x40) {
      this.at++;
      this.take(into, first);
    } else if (first < 0x80) {
      this.need(2);
      this.at += 2;
      this.take(into, ((first & 63) << 8) | this.bytes[at + 1]!);
    } else if (first === 0x80) {
      this.need(5);
      this.at += 5;
      this.take(into, this.view.getUint32(at + 1));
    } else this.#number(into, first);
    return true;
  }

  #number(into: Text, form: number): void {
    const at = this.at + 1;
    if (form > 0xf0 && form < 0xfe) {
      into.setInteger(form - 0xf1);
      this.at = at;
      return;
    }
    const size = numberBytes.get(form);
    if (size === undefined) this.refuse(`has an entry in the unknown form ${form}`);
    this.need(1 + size);
    if (size === 1) into.setInteger(this.view.getInt8(at));
    else if (size === 2) into.setInteger(this.view.getInt16(at, true));
    else if (size === 3) into.setInteger(this.view.getInt32(at - 1, true) >> 8);
    else if (size === 4) into.setInteger(this.view.getInt32(at, true));
    else into.setInt64(this.view, at);
    this.at = at + size;
  }
}

const numberBytes: ReadonlyMap<number, number> = new Map([
  [0xc0, 2],
  [0xd0, 4],
  [0xe0, 8],
  [0xf0, 3],
  [0xfe, 1],
]);
