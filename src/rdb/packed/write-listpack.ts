import { type Int64, parseInt64 } from "../../base/int64.ts";
import { viewOf } from "../../base/words.ts";
import { Output } from "../output.ts";
import { backBytes, listpackEnd, listpackHeadBytes } from "./listpack.ts";

/** Writes a listpack. listpack.ts describes the format. */
export class ListpackWriter {
  readonly out: Output = new Output();
  count = 0;

  /** Starts a new, empty listpack. */
  clear(): void {
    this.out.end = listpackHeadBytes;
    this.count = 0;
  }

  /** Adds a string, using an integer encoding if it is an integer. */
  text(bytes: Buffer, from: number, to: number): void {
    const size = to - from;
    const whole = size <= digitsMax ? parseInt64(bytes, from, to) : undefined;
    if (whole !== undefined) {
      this.number(whole);
      return;
    }
    const { out } = this;
    const start = out.end;
    if (size < 64) out.byte(0x80 | size);
    else if (size < 4_096) {
      out.byte(0xe0 | (size >>> 8));
      out.byte(size);
    } else {
      out.byte(0xf0);
      out.integer(size, 4);
    }
    out.raw(bytes, from, to);
    this.#finishEntry(start);
  }

  number(value: Int64): void {
    const { out } = this;
    const start = out.end;
    if (value >= 0 && value < 128) out.byte(Number(value));
    else if (value >= -4_096 && value < 4_096) {
      out.byte(0xc0 | ((Number(value) >>> 8) & 31));
      out.byte(Number(value));
    } else {
      const size = value >= -(2 ** 31) && value < 2 ** 31 ? smallBytes(Number(value)) : 8;
      out.byte(size === 8 ? 0xf4 : 0xef + size);
      if (size === 8) out.int64(value);
      else out.integer(Number(value), size);
    }
    this.#finishEntry(start);
  }

  /** Writes the header and the terminator. The finished listpack is `out.bytes[0, out.end)`. */
  finish(): void {
    const { out } = this;
    out.byte(listpackEnd);
    const view = viewOf(out.bytes);
    view.setUint32(0, out.end, true);
    view.setUint16(4, Math.min(this.count, 65_535), true);
  }

  /** Appends the entry's trailing length field, most significant bits first. */
  #finishEntry(start: number): void {
    const { out } = this;
    const size = out.end - start;
    const lengthBytes = backBytes(size);
    for (let i = lengthBytes - 1; i >= 0; i--) {
      const bits = (size >>> (7 * i)) & 127;
      out.byte(i === lengthBytes - 1 ? bits : bits | 128);
    }
    this.count++;
  }
}

const digitsMax = 20;

/** Number of bytes needed for an integer of 13 to 32 bits. */
function smallBytes(value: number): number {
  if (value === (value << 16) >> 16) return 2;
  return value === (value << 8) >> 8 ? 3 : 4;
}
