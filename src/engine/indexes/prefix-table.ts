import type { Span } from "../storage/trees/item.ts";
import { compareToPrefix } from "./key-documents.ts";

interface Entry<Owner> {
  readonly prefix: string;
  readonly owners: Owner[];
  /** The longest other prefix with which this one begins. */
  readonly parent: Entry<Owner> | undefined;
}

/** Finds the owners of the prefixes of a key, in logarithmic time. */
export class PrefixTable<Owner> {
  /** Sorted by prefix. */
  readonly #entries: Entry<Owner>[] = [];

  constructor(pairs: readonly (readonly [prefix: string, owner: Owner])[]) {
    let last: Entry<Owner> | undefined;
    for (const [prefix, owner] of [...pairs].sort(([a], [b]) => Number(a > b) - Number(a < b))) {
      if (last?.prefix !== prefix) {
        let parent = last;
        while (parent !== undefined && !prefix.startsWith(parent.prefix)) parent = parent.parent;
        last = { prefix, owners: [], parent };
        this.#entries.push(last);
      }
      last.owners.push(owner);
    }
  }

  /** Visits the owner of each prefix with which a key begins. */
  forEachOwner(key: Span, visit: (owner: Owner, key: Span) => void): void {
    const { bytes, from, to } = key;
    const entries = this.#entries;
    let low = 0;
    for (let high = entries.length; low < high; ) {
      const middle = (low + high) >>> 1;
      if (compareToPrefix(bytes, from, to, entries[middle]!.prefix) >= 0) low = middle + 1;
      else high = middle;
    }
    // Every prefix of the key is the last entry that does not sort after the key, or an ancestor of that entry.
    for (let entry = low === 0 ? undefined : entries[low - 1]; entry !== undefined; entry = entry.parent)
      if (compareToPrefix(bytes, from, to, entry.prefix) === 0)
        for (const owner of entry.owners) visit(owner, key);
  }
}
