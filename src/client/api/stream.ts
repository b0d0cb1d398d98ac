import type { Reply } from "../../protocol/reply.ts";
import { optionsOfStream, optionsOfStreamRange } from "../options/operation-options.ts";
import { Collection, type Form, type FormOptions, pairs } from "./collection.ts";
import { list, type Value, whole } from "./commands.ts";
import type { FieldsOf } from "./hash.ts";
import { Pages, pageSize } from "./pages.ts";
import type { OperationOptions } from "./runner.ts";

/** A stream entry. IDs increase with each entry and start with a timestamp in Unix milliseconds. */
export interface StreamEntry<T, A extends Form = "text"> {
  readonly id: string;
  readonly fields: FieldsOf<T, A>;
}

export interface AddOptions extends OperationOptions {
  /** Trims the stream to approximately this many entries by removing the oldest. */
  readonly maxLength?: number;
}

export interface StreamRangeOptions<A extends Form> extends FormOptions<A> {
  /** The first ID to return, or a timestamp in Unix milliseconds. */
  readonly from?: string | number;
  /** The last ID to return, or a timestamp in Unix milliseconds. */
  readonly to?: string | number;
  /** Iterates from newest to oldest. */
  readonly reverse?: boolean;
  /** The maximum number of entries to return. */
  readonly limit?: number;
}

/** The stream at a key: entries with fields, in the order in which they were added. */
export class Stream<T> extends Collection {
  /** Appends an entry. Resolves with its ID. */
  add(fields: Readonly<T>, options: AddOptions = {}): Promise<string> {
    const { maxLength } = options;
    const bound = maxLength === undefined ? [] : ["MAXLEN", "~", maxLength];
    const words = [...bound, "*", ...this.entriesFor("XADD", fields as object).flat()];
    return this.run("write", "XADD", words, String, options, optionsOfStream);
  }

  /** Iterates over the entries, fetching them page by page. */
  range<A extends Form = "text">(options: StreamRangeOptions<A> = {}): Pages<StreamEntry<T, A>> {
    optionsOfStreamRange.check(options);
    return new Pages(() => this.#pages(options));
  }

  [Symbol.asyncIterator](): AsyncGenerator<StreamEntry<T>, void, undefined> {
    return this.range()[Symbol.asyncIterator]();
  }

  /** Deletes one or more entries. Resolves with the number of entries deleted. */
  delete(ids: string | readonly string[], options?: OperationOptions): Promise<number> {
    return this.writeEach("XDEL", ids, options);
  }

  /** Trims the stream to its newest `maxLength` entries. Resolves with the number of entries removed. */
  trim(maxLength: number, options?: OperationOptions): Promise<number> {
    return this.run("write", "XTRIM", ["MAXLEN", maxLength], whole, options);
  }

  /** The number of entries. */
  size(options?: OperationOptions): Promise<number> {
    return this.run("read", "XLEN", [], whole, options);
  }

  async *#pages<A extends Form>(options: StreamRangeOptions<A>): AsyncGenerator<StreamEntry<T, A>[]> {
    const { from = "-", to = "+", reverse = false, limit = Number.POSITIVE_INFINITY, ...others } = options;
    const name = reverse ? "XREVRANGE" : "XRANGE";
    const end = reverse ? from : to;
    let start = reverse ? to : from;
    for (let left = limit; left > 0;) {
      const count = Math.min(left, pageSize);
      const words = [start, end, "COUNT", count];
      const page = await this.run<StreamEntry<T, A>[]>("read", name, words, readEntries, others);
      yield page;
      if (page.length < count) return;
      left -= count;
      // Continue after the last entry of this page.
      start = `(${page.at(-1)!.id}`;
    }
  }
}

/** Parses the stream entries in a reply. Skips deleted entries, which arrive without fields. */
export function readEntries<T, A extends Form>(reply: Reply): StreamEntry<T, A>[] {
  return list(reply).flatMap((entry) => {
    const [id, fields] = list(entry);
    if (fields === null || fields === undefined) return [];
    return [{ id: String(id), fields: Object.fromEntries(pairs(fields)) as FieldsOf<T, A> }];
  });
}

/** The default field type of stream entries. */
export type AnyFields = Record<string, Value>;
