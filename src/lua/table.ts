import { allocate, budget, checkSteps, spend, spendExtra } from "./budget.ts";
import { hashKey, mainPosition } from "./hash.ts";
import { type Container, touch } from "./memory.ts";
import type { Value } from "./value.ts";

/** An entry of the hash part. A key that was set to nil remains until the table is rehashed. */
interface Node {
  key: Value;
  value: Value;
  /** The next node in the collision chain. */
  next: Node | undefined;
  slot: number;
}

/**
 * A table with the same layout as in Lua 5.1. `list` is the array part, for the keys 1, 2, 3 and so on. All
 * other keys are nodes in the hash part, each in its main position (the slot that its hash selects) or in a
 * free slot taken from the end. `pairs`, `next`, `#` and functions built on them (cjson.encode) therefore
 * give the same results as in Redis, even for tables with holes. Iteration order depends only on the keys and
 * their insertion history, so it is the same on all cluster members.
 */
export class Table implements Container {
  born: number = budget.bytes;
  /** The array part: the values for the keys 1 to `list.length`, some of which may be nil. */
  readonly list: Value[];
  meta: Table | undefined = undefined;
  /** Whether scripts are prevented from modifying the table. True for library tables. */
  isReadonly = false;
  /** The hash part, indexed by slot. Its length is a power of two, or 0. */
  #nodes: (Node | undefined)[];
  /** The search for a free slot goes downward from this index; all slots at or above it are in use. */
  #free: number;

  /** Takes ownership of `list` as the array part, and presizes the hash part for `hashSize` keys. */
  constructor(list: Value[] = [], hashSize = 0) {
    allocate(bytesPerTable + bytesPerItem * list.length);
    this.list = list;
    this.#nodes = hashSize === 0 ? noNodes : emptyNodes(hashSize);
    this.#free = this.#nodes.length;
  }

  static of(entries: Readonly<Record<string, Value>>): Table {
    const table = new Table();
    for (const key in entries) table.set(key, entries[key]);
    return table;
  }

  get(key: Value): Value {
    if (typeof key === "number" && this.#isInList(key)) return this.list[key - 1];
    return this.#find(key)?.value;
  }

  /** Whether the table has no hash part, and so no keys but those of `list`. */
  get isList(): boolean {
    return this.#nodes.length === 0;
  }

  /** Fast path of `get` for a string key with a precomputed hash. */
  getText(key: string, hash: number): Value {
    const nodes = this.#nodes;
    let node = nodes.length === 0 ? undefined : nodes[hash & (nodes.length - 1)];
    for (; node !== undefined && node.key !== key; node = node.next) budget.steps -= stepsPerSlot;
    return node?.value;
  }

  /** Raw assignment, which ignores metamethods and `isReadonly`. The key must not be nil or NaN. */
  set(key: Value, value: Value): void {
    touch(this);
    if (typeof key === "number" && this.#isInList(key)) {
      this.list[key - 1] = value;
      return;
    }
    const node = this.#find(key);
    if (node === undefined) this.#add(key, value);
    else node.value = value;
  }

  /**
   * The length operator `#`. For a table with holes (nil items), it picks the same end of the sequence as Lua
   * does.
   */
  get length(): number {
    const { list } = this;
    const last = list.length;
    if (last > 0 && list[last - 1] === undefined) return this.#endBetween(0, last);
    if (this.#nodes.length === 0) return last;
    let from = last;
    let to = last + 1;
    while (this.get(to) !== undefined) {
      from = to;
      to *= 2;
      // A binary search above 2^53 would not terminate, so fall back to a linear search, as Lua does.
      if (to > 2 ** 53) return this.#firstEnd();
    }
    return this.#endBetween(from, to);
  }

  #firstEnd(): number {
    let end = 0;
    for (; this.get(end + 1) !== undefined; end++) spend(stepsPerSlot);
    return end;
  }

  #endBetween(from: number, to: number): number {
    while (to - from > 1) {
      budget.steps -= 4;
      const middle = Math.floor((from + to) / 2);
      if (this.get(middle) === undefined) to = middle;
      else from = middle;
    }
    return from;
  }

  measure(visit: (value: unknown) => void): number {
    let bytes = bytesPerTable + bytesPerItem * (this.list.length + this.#nodes.length);
    visit(this.meta);
    visit(this.list);
    for (const node of this.#nodes) {
      visit(node?.key);
      if (node === undefined) continue;
      visit(node.value);
      bytes += bytesPerNode;
    }
    return bytes;
  }

  // Iteration by slot index: first the array part, then the hash part

  /** Returns the index of the first occupied slot at or after `place`; -1 if there is none. */
  entryFrom(place: number): number {
    const { list } = this;
    const nodes = this.#nodes;
    for (let i = place; i < list.length; i++) {
      spend(4);
      if (list[i] !== undefined) return i;
    }
    for (let i = Math.max(place - list.length, 0); i < nodes.length; i++) {
      spend(4);
      if (nodes[i]?.value !== undefined) return i + list.length;
    }
    return -1;
  }

  keyAt(place: number): Value {
    const { length } = this.list;
    return place < length ? place + 1 : this.#nodes[place - length]?.key;
  }

  valueAt(place: number): Value {
    const { length } = this.list;
    return place < length ? this.list[place] : this.#nodes[place - length]?.value;
  }

  /** Returns the slot index after that of `key`; -1 if the table does not contain the key. */
  slotAfter(key: Value): number {
    if (key === undefined) return 0;
    if (typeof key === "number" && this.#isInList(key)) return key;
    const node = this.#find(key);
    return node === undefined ? -1 : this.list.length + node.slot + 1;
  }

  // Hash part

  #isInList(key: number): boolean {
    return key <= this.list.length && key >= 1 && Number.isInteger(key);
  }

  #find(key: Value): Node | undefined {
    const nodes = this.#nodes;
    if (nodes.length === 0) return undefined;
    let node =
      nodes[typeof key === "string" ? hashKey(key) & (nodes.length - 1) : mainPosition(key, nodes.length)];
    // Charge by key length, because long strings can have the same hash and differ only in their last byte.
    const compared = typeof key === "string" ? key.length >>> 3 : 0;
    for (; node !== undefined && node.key !== key; node = node.next) budget.steps -= stepsPerSlot + compared;
    budget.steps -= compared;
    checkSteps();
    return node;
  }

  #add(key: Value, value: Value): void {
    budget.steps -= stepsPerNode;
    allocate(bytesPerNode);
    const nodes = this.#nodes;
    const size = nodes.length;
    if (size > cachedSlotsMax) spendExtra(stepsPerCacheMiss);
    const main = size === 0 ? 0 : mainPosition(key, size);
    const there = nodes[main];
    if (size > 0 && there === undefined) {
      nodes[main] = { key, value, next: undefined, slot: main };
    } else if (there !== undefined && there.value === undefined) {
      there.key = key;
      there.value = value;
    } else {
      const free = this.#takeFree();
      if (there === undefined || free < 0) {
        this.#rehash(key);
        this.set(key, value);
      } else if (mainPosition(there.key, size) === main) {
        there.next = { key, value, next: there.next, slot: free };
        nodes[free] = there.next;
      } else {
        // The colliding key is not in its own main position, so move it to the free slot.
        there.slot = free;
        nodes[free] = there;
        nodes[main] = { key, value, next: undefined, slot: main };
      }
    }
  }

  #takeFree(): number {
    while (this.#free > 0) if (this.#nodes[--this.#free] === undefined) return this.#free;
    return -1;
  }

  // Rehashing

  /**
   * Rehashes: chooses new sizes for the array and hash parts, because there is no free slot for the key
   * `added`.
   */
  #rehash(added: Value): void {
    const { list } = this;
    const nodes = this.#nodes;
    spend(stepsPerNode + stepsPerSlot * (list.length + nodes.length));
    let keys = 1;
    let numbers = countNumber(added);
    for (let i = 0; i < list.length; i++) {
      if (list[i] === undefined) continue;
      keys++;
      numbers += countNumber(i + 1);
    }
    for (let i = 0; i < nodes.length; i++) {
      const node = nodes[i];
      if (node?.value === undefined) continue;
      keys++;
      numbers += countNumber(node.key);
    }
    const { size, within } = listSizeFor(numbers);
    this.#resize(size, keys - within);
  }

  #resize(listSize: number, hashSize: number): void {
    const { list } = this;
    const nodes = this.#nodes;
    this.#nodes = hashSize === 0 ? noNodes : emptyNodes(hashSize);
    this.#free = this.#nodes.length;
    if (listSize > list.length) allocate(bytesPerItem * (listSize - list.length));
    while (list.length < listSize) list.push(undefined);
    if (list.length > listSize)
      for (const [i, value] of list.splice(listSize).entries())
        if (value !== undefined) this.set(listSize + i + 1, value);
    for (let i = nodes.length - 1; i >= 0; i--) {
      const node = nodes[i];
      if (node?.value !== undefined) this.set(node.key, node.value);
    }
  }
}

const noNodes: undefined[] = [];
const bytesPerTable = 128;
/**
 * Estimated bytes per array item: a pointer, plus a share of the boxed numbers and string headers that items
 * point to.
 */
const bytesPerItem = 16;
const bytesPerNode = 56;
const stepsPerNode = 120;
/** A hash part with more slots than this does not fit into the CPU cache, so adding a key costs more. */
const cachedSlotsMax = 16_384;
const stepsPerCacheMiss = 200;
/** Steps (deterministic units of CPU cost) charged per slot in a rehash, and per node visited in a lookup. */
const stepsPerSlot = 16;

function emptyNodes(hashSize: number): undefined[] {
  allocate(16 * hashSize);
  return new Array<undefined>(1 << (32 - Math.clz32(hashSize - 1)));
}

/** Scratch histogram for rehashing: element i counts the integer keys in (2^(i-1), 2^i]. */
const countsByPower = new Uint32Array(27);

function countNumber(key: Value): number {
  if (typeof key !== "number" || !Number.isInteger(key) || key < 1 || key > 2 ** 26) return 0;
  countsByPower[32 - Math.clz32(key - 1)]!++;
  return 1;
}

/**
 * Returns the largest power-of-two size for which more than half of the array part would be used, and the
 * number of keys that it would hold. `numbers` is the total of `countsByPower`, which is reset to zero.
 */
function listSizeFor(numbers: number): { size: number; within: number } {
  const best = { size: 0, within: 0 };
  for (let i = 0, size = 1, within = 0; within < numbers; i++, size *= 2) {
    const count = countsByPower[i]!;
    countsByPower[i] = 0;
    within += count;
    if (count === 0 || within <= size / 2) continue;
    best.size = size;
    best.within = within;
  }
  return best;
}
