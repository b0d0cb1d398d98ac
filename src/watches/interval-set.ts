import type { KeyRange } from "./contract.ts";

/**
 * An interval tree that finds the ranges containing a key in logarithmic time per result. The ranges are
 * sorted by start and treated as an implicit balanced tree, in which each node stores the highest end in its
 * subtree. The first search after a change rebuilds the tree.
 */
export class IntervalSet<T extends { readonly range: KeyRange }> {
  /** The nodes, kept in the order of the last rebuild so that the next one has little to sort. */
  #nodes = new Map<T, IntervalNode<T>>();
  #sorted: IntervalNode<T>[] | undefined;

  add(entry: T): void {
    const { from, to } = entry.range;
    const end = to?.toString("latin1") ?? afterAllKeys;
    this.#nodes.set(entry, { entry, start: from.toString("latin1"), end, highestEnd: end });
    this.#sorted = undefined;
  }

  delete(entry: T): void {
    if (this.#nodes.delete(entry)) this.#sorted = undefined;
  }

  /** Visits the ranges that contain a key, given as latin1, until `visit` returns true. Returns whether it did. */
  some(key: string, visit: (entry: T) => boolean): boolean {
    if (this.#sorted === undefined) {
      this.#sorted = [...this.#nodes.values()].sort((a, b) =>
        a.start < b.start ? -1 : Number(a.start > b.start),
      );
      this.#nodes = new Map(this.#sorted.map((node) => [node.entry, node]));
      annotate(this.#sorted, 0, this.#sorted.length);
    }
    return search(this.#sorted, 0, this.#sorted.length, key, visit);
  }
}

interface IntervalNode<T> {
  readonly entry: T;
  readonly start: string;
  readonly end: string;
  highestEnd: string;
}

/** Sets `highestEnd` in the subtree nodes[low, high), and returns that of its root. */
function annotate<T>(nodes: readonly IntervalNode<T>[], low: number, high: number): string {
  if (low >= high) return "";
  const middle = (low + high) >>> 1;
  const node = nodes[middle]!;
  const left = annotate(nodes, low, middle);
  const right = annotate(nodes, middle + 1, high);
  node.highestEnd = node.end;
  if (left > node.highestEnd) node.highestEnd = left;
  if (right > node.highestEnd) node.highestEnd = right;
  return node.highestEnd;
}

function search<T>(
  nodes: readonly IntervalNode<T>[],
  low: number,
  high: number,
  key: string,
  visit: (entry: T) => boolean,
): boolean {
  if (low >= high) return false;
  const middle = (low + high) >>> 1;
  const { entry, start, end, highestEnd } = nodes[middle]!;
  if (key >= highestEnd) return false;
  if (search(nodes, low, middle, key, visit)) return true;
  if (key < start) return false;
  return (key < end && visit(entry)) || search(nodes, middle + 1, high, key, visit);
}

/** A sentinel that sorts after every latin1 string, used as the end of an unbounded range. */
const afterAllKeys = "\u0100";
