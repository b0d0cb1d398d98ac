import { limits } from "../../base/limits.ts";
import type { Bulk, Key } from "../api/commands.ts";
import { type Prefix, unprefixed } from "../api/prefix.ts";
import type { As } from "../api/runner.ts";
import { isTransientError, type KvClientError } from "../errors.ts";
import { readiness } from "../operations/failed-call.ts";
import { beginHistory } from "./history.ts";
import {
  type Bounds,
  type CollectionType,
  type Coordinator,
  either,
  entryOf,
  identityOf,
  type KeyEntry,
  type NamedKey,
  namedKey,
  pauseAfter,
  type Reading,
  rangeWords,
  readKeys,
  valueIn,
} from "./keys.ts";
import { readAllKeys } from "./listing.ts";
import type { RawChange } from "./shared-watches.ts";

export interface WatchOptions extends As {
  /**
   * Delivers the changes after this revision, such as a change's `bookmark`. By default, delivers those made
   * after `ready` resolves.
   */
  readonly since?: number;
  /**
   * First delivers the existing keys. If the watch later misses changes because they were compacted, it reads
   * the keys again and delivers the differences. A consumer that applies all changes therefore always
   * converges to the current state, and the watch never fails with COMPACTED.
   */
  readonly initial?: boolean;
  /** Aborting this signal ends the iteration without an error. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Called once per interruption, when the cluster member that serves the watch becomes unreachable or loses
   * its leader, or when no member can start the watch. The watch resumes automatically.
   */
  readonly onInterrupted?: ((error: KvClientError) => void) | undefined;
}

/** A change to one key. */
export interface KeyChange<V = string> extends NamedKey {
  readonly type: "set" | "delete";
  /** The new value, or null for a "delete". */
  readonly value: V | null;
  /** The data type, present only if the key now holds a collection. `value` is then empty. */
  readonly collection?: CollectionType;
  /** Present only if the key now holds a JSON document. `value` is then its compact text. */
  readonly isDocument?: true;
  /** The previous value, or null if there was none or it is unknown. */
  readonly previous: V | null;
  /** The revision of the change. All changes in one transaction share a revision. */
  readonly revision: number;
  /**
   * Set on the last change of a transaction and on the last key delivered by `initial`. At that point the
   * consumer has seen a consistent state. Pass the latest bookmark as `since` to resume from there.
   */
  readonly bookmark?: number;
}

/** Keys that the caller has already read. A watch continues from their revision. */
export interface WatchStart<V> extends Reading<V> {
  /** Selects the keys that the caller follows. The watch reports any other as deleted. */
  readonly includes?: (entry: KeyEntry<V>) => boolean;
}

/** An async iterator over key changes. See `KvClient.watch`. It starts when constructed. */
export class KeyWatch<V extends Bulk = string> implements AsyncIterableIterator<KeyChange<V>, void> {
  /**
   * Resolves when the watch is active, so that all later changes are delivered. Rejects if the server rejects
   * the watch.
   */
  readonly ready: Promise<void>;
  readonly #end = new AbortController();
  readonly #changes: AsyncGenerator<KeyChange<V>, void, undefined>;

  constructor(client: Coordinator, keys: Key | Bounds, options: WatchOptions, begin?: WatchStart<V>) {
    const signal = either(client.signal, options.signal, this.#end.signal);
    const batches = batchesOf(client, keys, options, signal, begin);
    const first = batches.next();
    this.ready = readiness(first);
    this.#changes = oneByOne(first, batches);
  }

  next(): Promise<IteratorResult<KeyChange<V>, void>> {
    return this.#changes.next();
  }

  /** Ends the watch. Exiting a `for await` loop calls this automatically. */
  return(): Promise<IteratorResult<KeyChange<V>, void>> {
    this.#end.abort();
    return this.#changes.return();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }
}

type Batches<V> = AsyncGenerator<readonly KeyChange<V>[], void, undefined>;

async function* oneByOne<V>(
  first: ReturnType<Batches<V>["next"]>,
  batches: Batches<V>,
): AsyncGenerator<KeyChange<V>, void, undefined> {
  yield* (await first).value ?? [];
  // An explicit loop is faster than `yield*` on an array, which allocates several promises per change.
  for await (const batch of batches) for (const change of batch) yield change;
}

/**
 * Watches on any reachable member. After a failure it resumes on another one after the last delivered change,
 * so nothing is missed or repeated. The first batch, which may be empty, is yielded as soon as no later
 * change can be missed.
 */
async function* batchesOf<V extends Bulk>(
  client: Coordinator,
  keys: Key | Bounds,
  options: WatchOptions,
  signal: AbortSignal,
  begin: WatchStart<V> | undefined,
): Batches<V> {
  const { as = "text", initial = false, onInterrupted } = options;
  const isOver = (): boolean => signal.aborted;
  /** The keys delivered so far. With `initial`, they are used to find what changed in compacted revisions. */
  const known = new Map(begin?.entries.map((entry) => [identityOf(entry), entry]));
  let since = begin?.revision ?? options.since;
  let failures = 0;
  const includes = begin?.includes ?? ((): boolean => true);
  while (!isOver()) {
    let openedMs = Number.POSITIVE_INFINITY;
    try {
      if (since === undefined) {
        const keptSince = await beginHistory(client, keys, signal);
        const reading = await (initial
          ? readAllKeys<V>(client, keys, { as, signal })
          : readKeys<V>(client, keys, { as, signal }, { limit: 1 }));
        // A stale read may return a revision from before the start of the history.
        since = initial ? reading.revision : Math.max(reading.revision, keptSince);
        if (initial)
          yield endingAt(since, [
            ...differences(known, { ...reading, entries: reading.entries.filter(includes) }),
          ]);
      }
      using feed = await client.watches.open(rangeWords(client.prefix, keys), since, signal);
      openedMs = client.monotonicMs();
      yield [];
      // Reading `signal.aborted` is slow, so check it only after the feed has ended. An abort always ends the
      // feed.
      for (let batch = await feed.next(); batch && !(feed.isOver && isOver()); batch = await feed.next()) {
        const changes = batch.changes.map((change) => changeOf<V>(client.prefix, change, as, includes));
        failures = 0;
        if (initial) remember(known, changes);
        yield withBookmarks(changes);
        since = Math.max(since, batch.revision);
      }
    } catch (error) {
      if (isOver()) return;
      // A member without a leader accepts a watch but soon cancels it. Reset the failure count only if the
      // watch stayed open for longer than that.
      if (client.monotonicMs() - openedMs > 2 * limits.watchAloneMsMax) failures = 0;
      if (initial && (error as KvClientError).code === "COMPACTED") since = undefined;
      else if (!isTransientError(error)) throw error;
      else if (failures === 0) onInterrupted?.(error as KvClientError);
      await pauseAfter(client, failures++, signal);
    }
  }
}

interface DecodedChange<V> {
  readonly event: KeyChange<V>;
  readonly entry: KeyEntry<V> | undefined;
}

function changeOf<V extends Bulk>(
  prefix: Prefix,
  [revision, fullKey, state, before]: RawChange,
  as: "text" | "bytes",
  includes: (entry: KeyEntry<V>) => boolean,
): DecodedChange<V> {
  const key = unprefixed(prefix, fullKey);
  const previous = before === null ? null : valueIn<V>(before, as);
  const entry = state === null ? undefined : entryOf<V>(key, state, as);
  if (entry === undefined || !includes(entry))
    return { event: deletionOf(namedKey(key), previous, revision), entry: undefined };
  return { event: settingOf(entry, previous, revision), entry };
}

function settingOf<V>(entry: KeyEntry<V>, previous: V | null, revision: number): KeyChange<V> {
  const { key, keyBytes, value, collection, isDocument } = entry;
  const change = { type: "set", key, value, previous, revision } as const;
  if (keyBytes === undefined && collection === undefined && isDocument === undefined) return change;
  return {
    ...change,
    ...(keyBytes && { keyBytes }),
    ...(collection && { collection }),
    ...(isDocument && { isDocument }),
  };
}

function deletionOf<V>({ key, keyBytes }: NamedKey, previous: V | null, revision: number): KeyChange<V> {
  return { type: "delete", key, value: null, previous, revision, ...(keyBytes && { keyBytes }) };
}

/** Sets `bookmark` on the last change of each revision. The server never splits a revision across batches. */
function withBookmarks<V>(changes: readonly DecodedChange<V>[]): KeyChange<V>[] {
  return changes.map(({ event }, i) =>
    changes[i + 1]?.event.revision === event.revision
      ? event
      : Object.assign(event, { bookmark: event.revision }),
  );
}

/** Sets `bookmark` on the last of a group of changes that are only consistent together. */
function endingAt<V>(bookmark: number, changes: readonly KeyChange<V>[]): KeyChange<V>[] {
  return changes.map((change, i) => (i === changes.length - 1 ? { ...change, bookmark } : change));
}

function remember<V>(known: Map<string, KeyEntry<V>>, changes: readonly DecodedChange<V>[]): void {
  for (const { event, entry } of changes) {
    if (entry === undefined) known.delete(identityOf(event));
    else known.set(identityOf(event), entry);
  }
}

/** Yields the changes that turn the `known` keys into those of a new read, and updates `known` to match. */
function* differences<V>(
  known: Map<string, KeyEntry<V>>,
  { entries, revision }: Reading<V>,
): Iterable<KeyChange<V>> {
  const gone = new Map(known);
  for (const entry of entries) {
    const identity = identityOf(entry);
    const before = known.get(identity);
    gone.delete(identity);
    known.set(identity, entry);
    if (before?.revision !== entry.revision) yield settingOf(entry, before?.value ?? null, entry.revision);
  }
  for (const [identity, entry] of gone) {
    known.delete(identity);
    yield deletionOf(entry, entry.value, revision);
  }
}
