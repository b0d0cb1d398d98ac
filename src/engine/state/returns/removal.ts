import { readText } from "../../../protocol/text-bytes.ts";
import type { Span } from "../../storage/trees/item.ts";

/** What LREM or ZREM would have removed if the popped elements had been in their key. */
export interface Removal {
  /** The element as a latin1 string. */
  readonly element: string;
  /** How many equal elements it may remove; 0 for all. */
  readonly most: number;
  readonly revision: number;
}

/** Applies removals to the elements that are being put back. */
export class RemovalFilter {
  /** How many elements each removal with a limit has dropped. */
  readonly used: Map<Removal, number> = new Map();
  readonly #removals: readonly Removal[];

  constructor(removals: readonly Removal[]) {
    this.#removals = removals;
  }

  /** Whether the next element is dropped. */
  drops({ bytes, from, to }: Pick<Span, "bytes" | "from" | "to">): boolean {
    if (this.#removals.length === 0) return false;
    const text = readText(bytes, from, to);
    const removal = this.#removals.find(
      (each) => each.element === text && (each.most === 0 || each.most > (this.used.get(each) ?? 0)),
    );
    if (removal !== undefined && removal.most > 0) this.used.set(removal, (this.used.get(removal) ?? 0) + 1);
    return removal !== undefined;
  }
}
