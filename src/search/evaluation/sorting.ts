import type { Context, Steps } from "./context.ts";

/** Orders two items. It must spend its steps on the meter of the query. */
export type Compare<Item> = (a: Item, b: Item) => number;

/** Returns the items in a stable sorted order. It may reorder `items`. */
export function* sortInSlices<Item>(context: Context, items: Item[], compare: Compare<Item>): Steps<Item[]> {
  if (context.isDue()) yield;
  if (items.length <= sortedAtOnceMax) return items.sort(compare);
  const middle = items.length >>> 1;
  const left = yield* sortInSlices(context, items.slice(0, middle), compare);
  const right = yield* sortInSlices(context, items.slice(middle), compare);
  if (compare(left.at(-1)!, right[0]!) <= 0) return left.concat(right);
  for (let l = 0, r = 0; l + r < items.length;) {
    const isLeft = r === right.length || (l < left.length && compare(left[l]!, right[r]!) <= 0);
    items[l + r] = isLeft ? left[l++]! : right[r++]!;
    if (context.isDue()) yield;
  }
  return items;
}

/** Keeps the first `count` of the items that it is given, in an order without ties. */
export class FirstItems<Item> {
  readonly #count: number;
  readonly #compare: Compare<Item>;
  /** After the first item beyond `count`, this is a heap whose root is the last in the order. */
  readonly #items: Item[] = [];
  #isHeap = false;

  constructor(count: number, compare: Compare<Item>) {
    this.#count = count;
    this.#compare = compare;
  }

  /** Adds an item. Returns the one that is dropped for it, which may be the item itself. */
  add(item: Item): Item | undefined {
    const items = this.#items;
    if (items.length < this.#count) {
      items.push(item);
      return undefined;
    }
    if (items.length === 0) return item;
    if (!this.#isHeap) this.#makeHeap();
    const last = items[0]!;
    if (this.#compare(item, last) > 0) return item;
    this.#sink(item, 0);
    return last;
  }

  /** Returns the kept items in order. No item may be added afterwards. */
  sorted(context: Context): Steps<Item[]> {
    return sortInSlices(context, this.#items, this.#compare);
  }

  #makeHeap(): void {
    const items = this.#items;
    this.#isHeap = true;
    // Matches often arrive in order. A reversed order is a heap, and is sorted again in linear time.
    if (items.length <= sortedAtOnceMax) items.sort(this.#compare).reverse();
    else for (let at = items.length >>> 1; at-- > 0;) this.#sink(items[at]!, at);
  }

  /** Puts an item at a position of the heap, or below it. */
  #sink(item: Item, from: number): void {
    const items = this.#items;
    let at = from;
    for (let child = 2 * at + 1; child < items.length; child = 2 * at + 1) {
      if (child + 1 < items.length && this.#compare(items[child + 1]!, items[child]!) > 0) child++;
      if (this.#compare(item, items[child]!) > 0) break;
      items[at] = items[child]!;
      at = child;
    }
    items[at] = item;
  }
}

const sortedAtOnceMax = 2_048;
