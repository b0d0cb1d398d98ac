import type { Text } from "../text.ts";
import { Entries } from "./entries.ts";

/**
 * The Redis intset encoding: a small, sorted set of integers.
 *
 *     u32 integer size (2, 4 or 8) | u32 count | integers      little-endian
 */
export const intsetHeadBytes = 8;

export class Intset extends Entries {
  readonly #size: number;

  constructor(packed: Text, fileOffset: number) {
    super(packed, intsetHeadBytes, "intset", fileOffset);
    this.#size = this.view.getUint32(packed.from, true);
    if (this.#size !== 2 && this.#size !== 4 && this.#size !== 8)
      this.refuse(`has numbers of ${this.#size} bytes`);
    if (this.view.getUint32(packed.from + 4, true) * this.#size !== this.end - this.at)
      this.refuse("has another length");
  }

  override next(into: Text): boolean {
    const { at, view } = this;
    if (at === this.end) return false;
    if (this.#size === 2) into.setInteger(view.getInt16(at, true));
    else if (this.#size === 4) into.setInteger(view.getInt32(at, true));
    else into.setInt64(view, at);
    this.at += this.#size;
    return true;
  }
}
