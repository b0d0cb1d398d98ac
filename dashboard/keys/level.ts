import { type Bytes, compareNames } from "../parts/bytes.ts";
import { literal, nextPrefix, patternOf } from "./pattern.ts";
import { scanKeys } from "./scan.ts";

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
const reportIntervalMs = 250;
const keptKeysMax = 5_000;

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
    const prefix = parent === undefined ? undefined : nextPrefix(key, parent);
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
  const pattern = search === "" ? `${literal(prefix)}*` : patternOf(search);
  const page = new Page(after);
  const kept: Bytes[] = [];
  let [matched, pauseAt, reportedMs] = [0, scannedKeysMax, Number.NEGATIVE_INFINITY];
  for await (const { keys, scanned, isLast } of scanKeys(db, pattern, type)) {
    for (const key of keys) {
      if (!key.startsWith(prefix)) continue;
      page.add(key, isTree ? prefix : undefined);
      if (++matched <= keptKeysMax) kept.push(key);
    }
    const status = isLast ? "complete" : scanned >= pauseAt ? "paused" : "scanning";
    if (status === "paused") pauseAt += scannedKeysMax;
    const isDue = status !== "scanning" || performance.now() - reportedMs >= reportIntervalMs;
    const all = status === "complete" && matched <= keptKeysMax ? kept : undefined;
    yield isDue ? { ...page.trim(), matched, scanned, status, keys: all } : undefined;
    if (isDue) reportedMs = performance.now();
  }
}
