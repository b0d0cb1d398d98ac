import { prefixEnd } from "../../base/prefix-end.ts";
import type { Bulk, Key } from "../api/commands.ts";
import type { ReadOptions, Runner } from "../api/keyspace.ts";
import { Pages } from "../api/pages.ts";
import { KvClientError } from "../errors.ts";
import { awaitHistory } from "./history.ts";
import { type Bounds, type Coordinator, type KeyEntry, type Reading, readKeys } from "./keys.ts";

export interface KeyRangeOptions extends ReadOptions {
  /** Only keys from this one on. It is a whole key, with the prefix. */
  readonly from?: Key;
  /** Only keys in front of this one. */
  readonly to?: Key;
  /** From the last key to the first one. */
  readonly reverse?: boolean;
  /** At most so many keys. */
  readonly limit?: number;
  /** The revision at which all pages are read; by default that of the first page. With "latest" each page is as it is when it is fetched. */
  readonly at?: number | "latest";
  /** First makes the database keep its changes, as a watch does. Then keys may change during the listing, and a watch can go on from it. */
  readonly history?: boolean;
}

/** Keys in the order of their bytes, as they were at one revision: see `KvClient.range`. */
export class KeyListing<V extends Bulk = string> extends Pages<KeyEntry<V>> {
  /** The revision of the last loop or count; undefined before the first one. */
  revision: number | undefined;
  readonly #client: Coordinator;
  readonly #prefix: string;
  readonly #options: KeyRangeOptions;

  constructor(client: Coordinator, prefix: string, options: KeyRangeOptions) {
    super(() => this.#pages());
    this.#client = client;
    this.#prefix = prefix;
    this.#options = options;
  }

  /** The number of keys, whatever the `limit`. They are not fetched for that. */
  async count(): Promise<number> {
    for await (const { total } of this.#read({ ...this.#options, reverse: false, limit: 1 }, true))
      return total!;
    return 0;
  }

  async *#pages(): AsyncGenerator<readonly KeyEntry<V>[], void, undefined> {
    for await (const { entries } of this.#read(this.#options, false)) yield entries;
  }

  async *#read(options: KeyRangeOptions, counts: boolean): AsyncGenerator<Reading<V>, void, undefined> {
    const { from, to, history = false, ...others } = options;
    if (history) await awaitHistory(this.#client, this.#prefix, options.signal);
    for await (const page of pagesOfKeys<V>(this.#client, boundsOf(this.#prefix, from, to), others, counts)) {
      this.revision = page.revision;
      yield page;
    }
  }
}

type PageOptions = Omit<KeyRangeOptions, "from" | "to" | "history">;

/** Reads all keys of a prefix or a range at one revision, in pages, so that the member serves others in between. */
export async function readAllKeys<V extends Bulk>(
  runner: Runner,
  keys: string | Bounds,
  options: PageOptions = {},
): Promise<Reading<V>> {
  const pages: Reading<V>[] = [];
  for await (const page of pagesOfKeys<V>(runner, typeof keys === "string" ? boundsOf(keys) : keys, options))
    pages.push(page);
  return { ...pages.at(-1)!, entries: pages.flatMap(({ entries }) => entries) };
}

/** Fetches each page when the program comes to it. With `counts`, the first page has its `total` in any case. */
async function* pagesOfKeys<V extends Bulk>(
  runner: Runner,
  bounds: Bounds,
  { reverse = false, limit = Number.POSITIVE_INFINITY, at, ...options }: PageOptions,
  counts = false,
): AsyncGenerator<Reading<V>, void, undefined> {
  let rest = bounds;
  let left = limit;
  let pageSize = keysPerPage;
  /** The revision of the first page, and how many keys of that revision are still to come. */
  let first: { readonly revision: number; keysLeft: number } | undefined;
  const readPage = (size: number): Promise<Reading<V>> => {
    const page = { reverse, limit: size };
    if (typeof at === "number") return pageAt(runner, rest, options, { ...page, at, counts });
    if (first === undefined)
      return readKeys(runner, rest, options, {
        ...page,
        counts: counts || (at === undefined && size < left),
      });
    return laterPage(runner, rest, options, { ...page, at: first.revision }, first.keysLeft);
  };
  while (left > 0) {
    const size = Math.min(left, pageSize);
    const page = await readPage(size).catch((error: KvClientError) => {
      if (error.code !== "TOO_LARGE" || size === 1) throw error;
    });
    if (page === undefined) {
      // The values are long: fetch fewer of them at a time.
      pageSize = Math.ceil(size / 2);
      continue;
    }
    yield { ...page, entries: page.entries.slice(0, left) };
    if (!page.hasMore) return;
    if (at === undefined) first ??= { revision: page.revision, keysLeft: page.total! };
    if (first !== undefined) first.keysLeft -= page.entries.length;
    left -= page.entries.length;
    rest = reverse
      ? { ...rest, to: page.last }
      : { ...rest, from: Buffer.concat([page.last!, Buffer.alloc(1)]) };
  }
}

interface PageAt {
  readonly at: number;
  readonly reverse: boolean;
  readonly limit: number;
  readonly counts?: boolean;
}

/** A member reads earlier revisions only forwards. So for a page in reverse, the present keys tell where it begins. */
async function pageAt<V extends Bulk>(
  runner: Runner,
  rest: Bounds,
  given: ReadOptions,
  page: PageAt,
): Promise<Reading<V>> {
  // After a stale read, the next member may not have come to the revision yet.
  const options = { ...given, consistency: "linearizable" } as const;
  if (!page.reverse) return readKeys(runner, rest, options, page);
  const { hasMore, last } = await readKeys(runner, rest, options, { reverse: true, limit: page.limit });
  const part = hasMore ? { ...rest, from: last! } : rest;
  const { entries } = await readAllKeys<V>(runner, part, { ...options, at: page.at });
  return { revision: page.at, entries: entries.toReversed(), hasMore, last };
}

/** Without a history the present keys will do, as long as those that are still to come have not changed. */
async function laterPage<V extends Bulk>(
  runner: Runner,
  rest: Bounds,
  options: ReadOptions,
  { at, ...page }: PageAt,
  keysLeft: number,
): Promise<Reading<V>> {
  try {
    return await pageAt(runner, rest, options, { ...page, at });
  } catch (error) {
    if ((error as KvClientError).code !== "COMPACTED") throw error;
  }
  const now = await readKeys<V>(
    runner,
    rest,
    { ...options, consistency: "linearizable" },
    { ...page, counts: true },
  );
  if (now.total === keysLeft && now.entries.every(({ revision }) => revision <= at))
    return { ...now, revision: at };
  throw new KvClientError(
    "COMPACTED",
    `keys have changed during the listing, and revision ${at} is not kept: list with { history: true }, or with { at: "latest" } to take each page as it is`,
  );
}

/** The keys with a prefix that also lie between `from` and `to`. */
function boundsOf(prefix: string, from: Key = prefix, to?: Key): Bounds {
  const first = Buffer.from(prefix);
  const ends = [prefixEnd(first), to === undefined ? undefined : Buffer.from(to)];
  return {
    from: [first, Buffer.from(from)].sort(Buffer.compare)[1]!,
    to: ends.filter((end) => end !== undefined).sort(Buffer.compare)[0],
  };
}

const keysPerPage = 500;
