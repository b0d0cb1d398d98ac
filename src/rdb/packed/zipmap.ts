import type { Text } from "../text.ts";
import { Entries } from "./entries.ts";

/**
 * The zipmap encoding, used for small hashes before Redis 2.6. Fields and values alternate.
 *
 *     u8 field count | (field | value)* | 0xff
 *
 *     field    length (a byte, or 0xfe and u32); bytes
 *     value    length (as above); u8 number of unused trailing bytes; bytes; the unused bytes
 */
export class Zipmap extends Entries {
  #isValue = false;

  constructor(packed: Text, fileOffset: number) {
    super(packed, 1, "zipmap", fileOffset);
  }

  override next(into: Text): boolean {
    this.need(1);
    let length = this.bytes[this.at]!;
    if (length === 0xff) return false;
    if (length === 0xfe) {
      this.need(5);
      length = this.view.getUint32(this.at + 1, true);
      this.at += 4;
    }
    this.at++;
    if (this.#isValue) {
      this.need(1);
      const unused = this.bytes[this.at++]!;
      this.take(into, length);
      this.at += unused;
    } else this.take(into, length);
    this.#isValue = !this.#isValue;
    return true;
  }
}
