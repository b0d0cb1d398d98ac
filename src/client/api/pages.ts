import type { Reply } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { optionsOfScan } from "../options/operation-options.ts";
import { list } from "./commands.ts";
import { type Prefix, patternUnder } from "./prefix.ts";
import type { Runner, ScanOptions } from "./runner.ts";

/** The default number of elements per page. */
export const pageSize = 100;

/** An async iterable that fetches its elements page by page. */
export class Pages<T> implements AsyncIterable<T> {
  readonly #fetch: () => AsyncIterable<readonly T[]>;

  constructor(fetch: () => AsyncIterable<readonly T[]>) {
    this.#fetch = fetch;
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<T, void, undefined> {
    for await (const page of this.#fetch()) for (const element of page) yield element;
  }

  /** Fetches all elements. */
  async toArray(): Promise<T[]> {
    const all: T[] = [];
    for await (const page of this.#fetch()) for (const element of page) all.push(element);
    return all;
  }
}

/**
 * Yields the result pages of SCAN, HSCAN or SSCAN. `words` holds the command name and any arguments before
 * the cursor.
 */
export async function* scan<T>(
  runner: Runner,
  words: readonly RequestArgument[],
  options: ScanOptions,
  convert: (elements: Reply) => readonly T[],
  prefix: Prefix = "",
): AsyncGenerator<readonly T[], void, undefined> {
  const { MATCH = "*", COUNT = pageSize, match = MATCH, count = COUNT, as = "text" } = options;
  const pattern = patternUnder(prefix, match);
  let cursor: Reply = "0";
  do {
    const page: readonly Reply[] = await runner.run(
      {
        kind: "read",
        words: [...words, String(cursor), "MATCH", pattern, "COUNT", count],
        takes: optionsOfScan,
        bulkForm: as,
        convert: list,
      },
      options,
    );
    cursor = page[0]!;
    yield convert(page[1]!);
  } while (String(cursor) !== "0");
}
