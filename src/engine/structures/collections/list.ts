import { kinds } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import type { CommandContext } from "../command-context.ts";
import { Elements } from "./elements.ts";

/** A cursor over a Redis list. */
export class List {
  readonly elements: Elements = new Elements(kinds.list);

  /** Opens the list named by the argument at index `key`. Returns false if the key has another type. */
  open(x: CommandContext, key: number): boolean {
    return this.elements.open(x, key);
  }

  get count(): number {
    return this.elements.count;
  }

  /** Inserts an element at `rank`. */
  insert(rank: number, element: Span): void {
    const { elements } = this;
    elements.seekRank(rank);
    elements.item.key.assign(element);
    elements.insert();
  }

  /** Inserts an element before or after the one that was inserted last, without searching for its rank. */
  insertBeside(element: Span, isAfter: boolean): void {
    const { elements } = this;
    if (isAfter) elements.forward();
    elements.item.key.assign(element);
    elements.insert();
  }

  /** Reads the element at `rank`. */
  readAt(rank: number, into: Span): Span {
    this.elements.seekRank(rank);
    return this.read(into);
  }

  /** Reads the current element. */
  read(into: Span): Span {
    const { pack } = this.elements;
    pack.readKey(pack.at, into);
    return into;
  }

  /** Moves to the element after the current one. Returns false after the last one. */
  next(): boolean {
    this.elements.forward();
    return this.elements.isAtElement;
  }

  /** Whether the current element equals `element`. */
  isAt(element: Span): boolean {
    const { length } = this.read(current);
    const { pack } = this.elements;
    return length === element.length && pack.compareKey(pack.at, element) === 0;
  }

  /** Replaces the element at `rank`. */
  set(rank: number, element: Span): void {
    const { elements } = this;
    elements.seekRank(rank);
    elements.item.key.assign(element);
    elements.replace();
  }

  /** Removes `count` elements, starting at `rank`. */
  remove(rank: number, count: number): void {
    if (count === this.count) {
      this.elements.empty();
      return;
    }
    for (let left = count; left > 0;) {
      this.elements.seekRank(rank);
      left -= this.elements.remove(left);
    }
  }
}

/** Scratch span for comparing the current element. */
const current: Span = new Span();
