import { Collection, type Form, type FormOptions, type Stored, severalOf } from "./collection.ts";
import { bulk, list, type Value, whole } from "./commands.ts";
import { Pages, pageSize } from "./pages.ts";
import type { OperationOptions } from "./runner.ts";

/** The list stored at a key. Its methods are named after those of JavaScript arrays. */
export class List<T extends Value> extends Collection {
  /** Appends one or more elements. Resolves with the new length. */
  push(elements: T | readonly T[], options?: OperationOptions): Promise<number> {
    return this.#add("RPUSH", severalOf(elements), options);
  }

  /** Prepends one or more elements, keeping their order. Resolves with the new length. */
  unshift(elements: T | readonly T[], options?: OperationOptions): Promise<number> {
    // LPUSH inserts its arguments in reverse order, so reverse them first.
    return this.#add("LPUSH", severalOf(elements).toReversed(), options);
  }

  /** Removes and returns the last element. Resolves with null if the list is empty. */
  pop<A extends Form = "text">(options?: FormOptions<A>): Promise<Stored<T, A> | null> {
    return this.run("write", "RPOP", [], bulk, options);
  }

  /** Removes and returns the first element. Resolves with null if the list is empty. */
  shift<A extends Form = "text">(options?: FormOptions<A>): Promise<Stored<T, A> | null> {
    return this.run("write", "LPOP", [], bulk, options);
  }

  /**
   * Reads the elements from `start` to `stop` inclusive. For example, `range(0, 9)` returns the first ten and
   * `range(-10)` the last ten.
   */
  range<A extends Form = "text">(start = 0, stop = -1, options?: FormOptions<A>): Promise<Stored<T, A>[]> {
    return this.run("read", "LRANGE", [start, stop], list, options);
  }

  /** Keeps only the elements from `start` to `stop` inclusive: `trim(0, 99)` keeps the first hundred. */
  trim(start: number, stop: number, options?: OperationOptions): Promise<void> {
    return this.run("write", "LTRIM", [start, stop], () => {}, options);
  }

  /** Removes all occurrences of `element`. Resolves with the number removed. */
  delete(element: T, options?: OperationOptions): Promise<number> {
    return this.run("write", "LREM", [0, element], whole, options);
  }

  /**
   * Iterates from the first element to the last. If the head of the list changes meanwhile, elements may be
   * repeated or skipped.
   */
  scan<A extends Form = "text">(options?: FormOptions<A>): Pages<Stored<T, A>> {
    return new Pages(() => this.#pages(options));
  }

  [Symbol.asyncIterator](): AsyncGenerator<Stored<T, "text">, void, undefined> {
    return this.scan()[Symbol.asyncIterator]();
  }

  /** The number of elements. */
  size(options?: OperationOptions): Promise<number> {
    return this.run("read", "LLEN", [], whole, options);
  }

  /** Pushes elements with the command `name`. With no elements, only reads the length. */
  #add(name: string, elements: readonly T[], options: OperationOptions | undefined): Promise<number> {
    return elements.length === 0 ? this.size(options) : this.run("write", name, elements, whole, options);
  }

  async *#pages<A extends Form>(options?: FormOptions<A>): AsyncGenerator<Stored<T, A>[]> {
    let page: Stored<T, A>[];
    let start = 0;
    do {
      page = await this.range(start, start + pageSize - 1, options);
      start += pageSize;
      yield page;
    } while (page.length === pageSize);
  }
}
