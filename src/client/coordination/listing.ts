import { prefixEnd } from "../../base/prefix-end.ts";
import type { Bulk, Key } from "../api/commands.ts";
import { Pages } from "../api/pages.ts";
import type { ReadOptions } from "../api/runner.ts";
import { KvClientError } from "../errors.ts";
import { awaitHistory } from "./history.ts";
import { type Bounds, type Coordinator, isBounds, type KeyEntry, type Reading, readKeys } from "./keys.ts";

export interface KeyRangeOptions extends ReadOptions {
  /** The inclusive lower bound. It is a whole key, not the part after the prefix given to `range`. */
  readonly from?: Key;
  /** The exclusive upper bound. */
  readonly to?: Key;
  /** Iterates in descending order. */
  readonly reverse?: boolean;
  /** The maximum number of keys to return. */
  readonly limit?: number;
  /**
   * The revision at which all pages are read. Defaults to that of the first page. With "latest", each page
   * shows the state at the time it is fetched.
   */
  readonly at?: number | "latest";
  /**
   * Makes the database record its change history first, as a watch does. Keys can then change during the
   * listing, and a watch can resume from its revision.
   */
  readonly history?: boolean;
}

/** An iterable over keys in bytewise order, read at one revision. See `KvClient.range`. */
export class KeyListing<V extends Bulk = string> extends Pages<KeyEntry<V>> {
  /** The revision of the most recent iteration or `count`. Undefined before the first one. */
  revision: number | undefined;
  readonly #client: Coordinator;
  readonly #prefix: Key;
  readonly #options: KeyRangeOptions;

  constructor(client: Coordinator, prefix: Key, options: KeyRangeOptions) {
    super(() => this.#pages());
    this.#client = client;
    this.#prefix = prefix;
    this.#options = options;
  }

  /** Counts the keys without fetching them. Ignores `limit`. */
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

/**
 * Reads all keys of a prefix or range at one revision. Uses pages, so that the member can serve other clients
 * in between.
 */
export async function readAllKeys<V extends Bulk>(
  client: Coordinator,
  keys: Key | Bounds,
  options: PageOptions = {},
): Promise<Reading<V>> {
  const pages: Reading<V>[] = [];
  const bounds = isBounds(keys) ? keys : boundsOf(keys);
  for await (const page of pagesOfKeys<V>(client, bounds, options)) pages.push(page);
  return { ...pages.at(-1)!, entries: pages.flatMap(({ entries }) => entries) };
}

/** Fetches pages lazily. If `counts` is set, the first page always includes `total`. */
async function* pagesOfKeys<V extends Bulk>(
  client: Coordinator,
  bounds: Bounds,
  { reverse = false, limit = Number.POSITIVE_INFINITY, at, ...options }: PageOptions,
  counts = false,
): AsyncGenerator<Reading<V>, void, undefined> {
  let rest = bounds;
  let left = limit;
  let pageSize = keysPerPage;
  /** The revision of the first page, and the number of keys at that revision that remain to be read. */
  let first: { readonly revision: number; keysLeft: number } | undefined;
  const readPage = (size: number): Promise<Reading<V>> => {
    const page = { reverse, limit: size };
    if (typeof at === "number") return pageAt(client, rest, options, { ...page, at, counts });
    if (first === undefined)
      return readKeys(client, rest, options, {
        ...page,
        counts: counts || (at === undefined && size < left),
      });
    return laterPage(client, rest, options, { ...page, at: first.revision }, first.keysLeft);
  };
  while (left > 0) {
    const size = Math.min(left, pageSize);
    const page = await readPage(size).catch((error: KvClientError) => {
      if (error.code !== "TOO_LARGE" || size === 1) throw error;
    });
    if (page === undefined) {
      // The reply was too large. Retry with half the page size.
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

/**
 * Reads one page at a past revision. A member can only read past revisions in ascending order, so for a
 * reverse page the current keys determine where it starts.
 */
async function pageAt<V extends Bulk>(
  client: Coordinator,
  rest: Bounds,
  given: ReadOptions,
  page: PageAt,
): Promise<Reading<V>> {
  // Read linearizably, because with a stale read another member may not have reached the revision yet.
  const options = { ...given, consistency: "linearizable" } as const;
  if (!page.reverse) return readKeys(client, rest, options, page);
  const { hasMore, last } = await readKeys(client, rest, options, { reverse: true, limit: page.limit });
  const part = hasMore ? { ...rest, from: last! } : rest;
  const { entries } = await readAllKeys<V>(client, part, { ...options, at: page.at });
  return { revision: page.at, entries: entries.toReversed(), hasMore, last };
}

/**
 * Reads a subsequent page at the first page's revision. If the change history lacks that revision, falls back
 * to the current keys, provided that the remaining ones have not changed.
 */
async function laterPage<V extends Bulk>(
  client: Coordinator,
  rest: Bounds,
  options: ReadOptions,
  { at, ...page }: PageAt,
  keysLeft: number,
): Promise<Reading<V>> {
  try {
    return await pageAt(client, rest, options, { ...page, at });
  } catch (error) {
    if ((error as KvClientError).code !== "COMPACTED") throw error;
  }
  const now = await readKeys<V>(
    client,
    rest,
    { ...options, consistency: "linearizable" },
    { ...page, counts: true },
  );
  if (now.total === keysLeft && now.entries.every(({ revision }) => revision <= at))
    return { ...now, revision: at };
  throw new KvClientError(
    "COMPACTED",
    `keys have changed during the listing, and revision ${at} is no longer available: use { history: true }, or { at: "latest" } to read each page at the current revision`,
  );
}

/** Returns the intersection of a prefix with the range from `from` to `to`. */
function boundsOf(prefix: Key, from: Key = prefix, to?: Key): Bounds {
  const first = Buffer.from(prefix);
  const ends = [prefixEnd(first), to === undefined ? undefined : Buffer.from(to)];
  return {
    from: [first, Buffer.from(from)].sort(Buffer.compare)[1]!,
    to: ends.filter((end) => end !== undefined).sort(Buffer.compare)[0],
  };
}

const keysPerPage = 500;
