import { call, isTooLarge } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import { type Bytes, bytesOf, compareNames, wire } from "../parts/bytes.ts";
import { items, shown } from "../parts/text.ts";
import { literal, patternOf } from "./pattern.ts";

export interface Query {
  readonly db: number;
  readonly search: string;
  /** A value type, or "" for all types. */
  readonly type: string;
  readonly isTree: boolean;
}

/** A key, or a prefix with the keys that share it. */
export interface Entry {
  readonly name: Bytes;
  readonly isPrefix: boolean;
  /** The first key that was found. A prefix with only one key is shown as that key. */
  readonly key: Bytes;
  count: number;
}

/** One page of the entries directly below a prefix, as far as the scan has come. */
export interface Level {
  /** In order: prefixes first, then keys. */
  readonly entries: readonly Entry[];
  readonly hasNextPage: boolean;
  /** The number of matching keys below the prefix, on all pages. */
  readonly matched: number;
  /** The approximate number of keys examined. */
  readonly scanned: number;
  readonly status: "scanning" | "paused" | "complete";
  /** All matching keys, if the scan is complete and they are few. The levels below then need no scan. */
  readonly keys: readonly Bytes[] | undefined;
}

const pageEntriesMax = 10_000;
const pageBytesMax = 8_000_000;
/** A scan pauses after this many keys until the user continues it, which bounds the load on the server. */
const scannedKeysMax = 2_000_000;
/** SCAN's COUNT adapts so that a reply has about this many keys. */
const replyKeys = 5_000;
const countMax = 100_000;
const reportIntervalMs = 250;
const keptKeysMax = 5_000;

/** The next part of a name, up to and including a separator. */
const segment = /^[:/]*[^:/]+[:/]/;

/**
 * Keeps the first page of the entries after `after`, while keys arrive in any order. The end of the page only
 * moves down, so an entry that remains has never been dropped and its count is exact.
 */
class Page {
  #entries: Entry[] = [];
  readonly #byName = new Map<string, Entry>();
  readonly #after: Entry | undefined;
  /** The last entry that fits, once any has been dropped. */
  #last: Entry | undefined;

  constructor(after: Entry | undefined) {
    this.#after = after;
  }

  /** Adds a key of the level below `parent`. In a flat list, `parent` is undefined. */
  add(key: Bytes, parent: Bytes | undefined): void {
    const part = parent === undefined ? undefined : segment.exec(key.slice(parent.length))?.[0];
    const prefix = part && parent + part;
    const entry = { name: prefix ?? key, isPrefix: prefix !== undefined, key, count: 1 };
    const known = this.#byName.get(entry.name);
    if (known !== undefined) known.count += Number(known.isPrefix);
    else if (
      (!this.#last || compare(entry, this.#last) < 0) &&
      (!this.#after || compare(entry, this.#after) > 0)
    ) {
      this.#byName.set(entry.name, entry);
      if (this.#entries.push(entry) >= 2 * pageEntriesMax) this.trim();
    }
  }

  trim(): Pick<Level, "entries" | "hasNextPage"> {
    this.#entries.sort(compare);
    let bytes = 0;
    const end = this.#entries.findIndex(({ key }, i) => {
      bytes += key.length;
      return i === pageEntriesMax || bytes > pageBytesMax;
    });
    if (end >= 0) {
      for (const { name } of this.#entries.splice(end)) this.#byName.delete(name);
      this.#last = this.#entries.at(-1);
    }
    return { entries: [...this.#entries], hasNextPage: this.#last !== undefined };
  }
}

function compare(a: Entry, b: Entry): number {
  return Number(b.isPrefix) - Number(a.isPrefix) || compareNames(a.name, b.name);
}

/** Returns one page of a tree level, from keys that include all of those below `prefix`. */
export function levelOf(known: readonly Bytes[], prefix: Bytes, after: Entry | undefined): Level {
  const page = new Page(after);
  const keys = known.filter((key) => key.startsWith(prefix));
  for (const key of keys) page.add(key, prefix);
  return { ...page.trim(), matched: keys.length, scanned: 0, status: "complete", keys };
}

/**
 * Scans the database for one page of a level, in bounded memory however many keys match. Yields after each
 * SCAN: the level so far, or undefined if it was reported only a moment ago.
 */
export async function* scanLevel(
  { db, search, type, isTree }: Query,
  prefix: Bytes,
  after: Entry | undefined,
): AsyncGenerator<Level | undefined, void> {
  // A cursor is valid only on the member that returned it.
  const { base } = cluster;
  const pattern = search === "" ? `${literal(prefix)}*` : patternOf(search);
  const options = ["MATCH", wire(pattern), ...(type === "" ? [] : ["TYPE", type])];
  const page = new Page(after);
  const kept: Bytes[] = [];
  let [cursor, count, countLimit] = ["0", replyKeys, countMax];
  let [matched, scanned, pauseAt, reportedMs] = [0, 0, scannedKeysMax, Number.NEGATIVE_INFINITY];
  for (;;) {
    const reply = await call(base, db, "SCAN", cursor, ...options, "COUNT", count).catch((error: unknown) => {
      if (!isTooLarge(error) || count === 1) throw error;
      return undefined;
    });
    if (reply === undefined) {
      count = countLimit = Math.ceil(count / 8);
      continue;
    }
    const keys = items(items(reply)[1]);
    for (const text of keys) {
      const key = bytesOf(text);
      if (!key.startsWith(prefix)) continue;
      page.add(key, isTree ? prefix : undefined);
      if (++matched <= keptKeysMax) kept.push(key);
    }
    cursor = shown(items(reply)[0]);
    scanned += count;
    if (keys.length < replyKeys / 2) count = Math.min(2 * count, countLimit);
    const status = cursor === "0" ? "complete" : scanned >= pauseAt ? "paused" : "scanning";
    if (status === "paused") pauseAt += scannedKeysMax;
    const isDue = status !== "scanning" || performance.now() - reportedMs >= reportIntervalMs;
    const all = status === "complete" && matched <= keptKeysMax ? kept : undefined;
    yield isDue ? { ...page.trim(), matched, scanned, status, keys: all } : undefined;
    if (isDue) reportedMs = performance.now();
    if (status === "complete") return;
  }
}
