import { Item, type Shape, type Span } from "./item.ts";
import { compareScores } from "./scores.ts";

/** The item layouts of a tree's inner nodes, keyed by the size in bytes of the items' sort prefix. */
export const innerShapes: Readonly<Record<Shape["prefixBytes"], Shape>> = {
  0: { prefixBytes: 0, isValued: true },
  4: { prefixBytes: 4, isValued: true },
  8: { prefixBytes: 8, isValued: true },
};

/**
 * A separator item to be written to an inner node. Its key is the lower bound of a child's subtree, and its
 * value is that child's handle and element count.
 */
export class Separator extends Item {
  readonly #child: Buffer = Buffer.alloc(8);
  readonly #view: DataView = new DataView(this.#child.buffer, this.#child.byteOffset, 8);

  constructor() {
    super();
    this.value.set(this.#child, 0, 8, this.#view);
  }

  pointTo(handle: number, below: number): this {
    this.#view.setUint32(0, handle, true);
    this.#view.setUint32(4, below, true);
    return this;
  }

  /** Sets the separator to the prefix and key of an item. */
  assign({ high, low, key }: Item): void {
    this.high = high;
    this.low = low;
    this.key.assign(key);
  }

  /** Sets the separator to the shortest key that is greater than `before` and not greater than `after`. */
  between(before: Item, after: Item, prefixBytes: Shape["prefixBytes"]): void {
    this.assign(after);
    const { key } = this;
    const isSame =
      prefixBytes === 8
        ? compareScores(before.high, before.low, after.high, after.low) === 0
        : before.high === after.high;
    if (prefixBytes === 0 || !isSame) key.to = key.from;
    else key.to = Math.min(key.to, key.from + sharedBytes(before.key, key) + 1);
  }

  /** Sets the separator to an empty key, for the first child of a node. */
  clear(): void {
    this.high = 0;
    this.low = 0;
    this.key.to = this.key.from;
  }
}

function sharedBytes(a: Span, b: Span): number {
  const maxLength = Math.min(a.to - a.from, b.to - b.from);
  for (let i = 0; i < maxLength; i++)
    if (a.view.getUint8(a.from + i) !== b.view.getUint8(b.from + i)) return i;
  return maxLength;
}
