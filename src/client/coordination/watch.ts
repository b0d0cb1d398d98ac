import type { Bulk } from "../api/commands.ts";
import type { As } from "../api/keyspace.ts";
import type { KvClientError } from "../errors.ts";
import {
  type Coordinator,
  either,
  entryOf,
  type KeyEntry,
  type KeyFacts,
  type Reading,
  readKeys,
} from "./keys.ts";

export interface WatchOptions extends As {
  /** Tells the changes behind this revision, such as the `bookmark` of a change. By default, those from now on. */
  readonly since?: number;
  /**
   * First tells the keys that are there, and after a gap in the changes what has become different. So a program that follows along
   * always comes to the present state, and the watch never fails with COMPACTED.
   */
  readonly initial?: boolean;
  /** Ends the watch: the loop over it ends without an error. */
  readonly signal?: AbortSignal;
}

/** What has happened to a key. */
export interface KeyChange<V = string> {
  readonly type: "set" | "delete";
  readonly key: string;
  /** The new value; null after "delete". */
  readonly value: V | null;
  /** The value before; null if there was none, or if it is not known. */
  readonly previous: V | null;
  /** The revision of the change. All changes of one transaction have the same one. */
  readonly revision: number;
  /**
   * Set on the last change of a transaction, and on the last key that `initial` tells: the program now knows a state that the store has
   * had. Keep the latest bookmark to go on from there with `since`.
   */
  readonly bookmark?: number;
}

/**
 * Goes through the changes of keys. It asks any member that answers, and goes on at another one behind the last change that was
 * told, so nothing is missed or told twice. With `begin`, the program knows the keys of that reading already.
 */
export async function* watchKeys<V extends Bulk>(
  client: Coordinator,
  prefix: string,
  options: WatchOptions,
  begin?: Reading<V>,
): AsyncGenerator<KeyChange<V>, void, undefined> {
  const { as = "text", initial = false } = options;
  const signal = either(client.signal, options.signal);
  const isOver = (): boolean => signal.aborted;
  /** The keys that were told, where the program follows along. */
  const known = new Map(begin?.entries.map((entry) => [entry.key, entry]));
  let since = begin?.revision ?? options.since;
  let hasBegun = options.since !== undefined;
  let failures = 0;
  while (!isOver()) {
    try {
      if (since === undefined) {
        const reading = await readKeys<V>(client, prefix, { as, signal }, initial ? {} : { limit: 1 });
        if (initial) yield* endingAt(reading.revision, [...differences(known, reading)]);
        since = reading.revision;
      }
      const batch = await changesSince<V>(client, prefix, since, as, signal);
      hasBegun = true;
      failures = 0;
      if (initial) remember(known, batch.changes);
      yield* withBookmarks(batch.changes);
      since = Math.max(since, batch.revision);
    } catch (error) {
      if (isOver()) return;
      const { code } = error as KvClientError;
      // The first watch of a database begins its history, so the changes just before it are not known.
      if (code === "COMPACTED" && (initial || !hasBegun)) since = undefined;
      else if (!passing.has(code)) throw error;
      await client.pause(Math.min(50 * 2 ** failures++, 2_000), signal);
    }
  }
}

interface Told<V> {
  readonly told: KeyChange<V>;
  readonly entry: KeyEntry<V> | undefined;
}

/** Waits for changes on a connection that nothing else uses meanwhile. */
async function changesSince<V extends Bulk>(
  client: Coordinator,
  prefix: string,
  since: number,
  as: "text" | "bytes",
  signal: AbortSignal,
): Promise<{ readonly revision: number; readonly changes: readonly Told<V>[] }> {
  const connection = await client.acquire({ signal });
  try {
    const words = ["CHANGES", "PREFIX", prefix, "SINCE", since, "TIMEOUT", quietMs];
    const reply = await connection.send(words, { as, timeout: quietMs + patienceMs, signal });
    const [revision, changes] = reply as unknown as readonly [number, readonly RawChange[]];
    return { revision, changes: changes.map(changeOf<V>) };
  } finally {
    connection.release();
  }
}

type RawChange = readonly [revision: number, key: Bulk, state: KeyFacts | null, previous: KeyFacts | null];

function changeOf<V extends Bulk>([revision, name, state, previous]: RawChange): Told<V> {
  const key = String(name);
  const before = (previous?.[1] ?? null) as V | null;
  if (state === null)
    return { told: { type: "delete", key, value: null, previous: before, revision }, entry: undefined };
  const entry = entryOf<V>(key, state);
  return { told: { type: "set", key, value: entry.value, previous: before, revision }, entry };
}

/** Marks the last change of each revision. The server sends only whole revisions. */
function withBookmarks<V>(changes: readonly Told<V>[]): KeyChange<V>[] {
  return changes.map(({ told }, i) =>
    changes[i + 1]?.told.revision === told.revision ? told : { ...told, bookmark: told.revision },
  );
}

/** Marks the last of some changes that lead to the state of a revision only together. */
function endingAt<V>(bookmark: number, changes: readonly KeyChange<V>[]): KeyChange<V>[] {
  return changes.map((change, i) => (i === changes.length - 1 ? { ...change, bookmark } : change));
}

function remember<V>(known: Map<string, KeyEntry<V>>, changes: readonly Told<V>[]): void {
  for (const { told, entry } of changes) {
    if (entry === undefined) known.delete(told.key);
    else known.set(told.key, entry);
  }
}

/** What a program that knows some keys has to be told, so that it knows those of a reading. */
function* differences<V>(
  known: Map<string, KeyEntry<V>>,
  { entries, revision }: Reading<V>,
): Iterable<KeyChange<V>> {
  const gone = new Set(known.keys());
  for (const entry of entries) {
    const { key, value } = entry;
    const before = known.get(key);
    gone.delete(key);
    known.set(key, entry);
    if (before?.revision === entry.revision) continue;
    yield { type: "set", key, value, previous: before?.value ?? null, revision: entry.revision };
  }
  for (const key of gone) {
    const { value } = known.get(key)!;
    known.delete(key);
    yield { type: "delete", key, value: null, previous: value, revision };
  }
}

/** A member without changes answers after this long, so that a member that has vanished is noticed soon after. */
const quietMs = 5_000;
const patienceMs = 2_000;
/** Errors after which another member, or the same one a little later, may answer. */
const passing: ReadonlySet<string> = new Set(
  "UNREACHABLE CLOSED TIMEOUT BROKEN BUSY REFUSED CLUSTERDOWN LOADING MASTERDOWN TRYAGAIN".split(" "),
);
