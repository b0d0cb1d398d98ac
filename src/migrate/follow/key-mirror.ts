import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { visible } from "../../remote/escape.ts";
import type { Databases } from "../cluster-keys.ts";
import { checkDatabase, mirroredDatabases, totalOf } from "../databases.ts";
import { KeyTransfer, type KeyUpdate } from "../redis/key-transfer.ts";
import type { RedisSource } from "../redis/redis-source.ts";
import type { SourceParts } from "../source.ts";
import { hasSameStreamState } from "../stream-state.ts";
import type { ChangeFeed } from "./change-feed.ts";
import type { DeletionGuard } from "./deletion-guard.ts";
import { KeyNames, keyOf, nameOf } from "./key-names.ts";

/** The number of keys that are copied, and of streams that are compared, at a time. */
export const batchKeys = 4_000;
const batchStreams = 200;
/** A full pass also copies changed keys once their names use this fraction of their memory limit. */
const backlogUsage = 0.1;

interface BatchOptions {
  /** Whether large keys are copied before their backoff has elapsed. */
  readonly includesPostponed?: boolean;
  /** Whether only keys that differ are written. */
  readonly isComparing?: boolean;
}

/**
 * Makes the keys of the destination equal to those of the source. Calls must not overlap: each batch is written
 * before the next one is read, so an old value cannot overwrite a newer one.
 */
export class KeyMirror {
  readonly #parts: SourceParts;
  readonly #source: RedisSource;
  readonly #feed: ChangeFeed;
  readonly #transfer: KeyTransfer;
  /** The selected databases that have had keys on either side. An invalidation may refer to any of them. */
  readonly #databases = new Set<number>();
  #etcdDatabase = 0;
  /** The streams, and the errors of keys that could not be copied. Both are indexed by `idOf`. */
  readonly #streams = new KeyNames<true>();
  readonly #failures = new KeyNames<string>();
  /** The keys that only the destination has, by `idOf`, until they are deleted. Incomplete if over its limit. */
  #extra = new KeyNames<true>();
  /** The databases in which the destination had keys before the full pass. */
  #filled: readonly number[] = [];
  readonly #guard: DeletionGuard;
  #hasComparedStreams = false;
  /** The number of databases of the destination. */
  #databaseCount: number | undefined;

  constructor(parts: SourceParts, source: RedisSource, feed: ChangeFeed, guard: DeletionGuard) {
    this.#guard = guard;
    this.#parts = parts;
    this.#source = source;
    this.#feed = feed;
    this.#transfer = new KeyTransfer(parts, source);
  }

  get failedKeys(): number {
    return this.#failures.size;
  }

  /** The full pass: deletes the keys that only the destination has, and copies all that differ. */
  async copyAll(): Promise<void> {
    const { cluster, bars } = this.#parts;
    const source = this.#source;
    this.#databaseCount = await cluster.databaseCount();
    this.#etcdDatabase = await cluster.etcdDatabase();
    const sizes = await source.databases();
    const mirrored = await mirroredDatabases(cluster, (db) => source.hasDatabase(db));
    this.#filled = mirrored.filter((db) => source.includes(db));
    this.#addDatabases([...sizes.keys(), ...this.#filled]);
    await bars.begin("copying");
    await this.#listExtraKeys();
    await this.applyDeferred();
    await this.#copyDatabases(sizes, (done) => bars.update(done, Math.max(done, totalOf(sizes))));
    this.#guard.hasComparedAll = true;
    bars.stop();
  }

  /** Deletes and overwrites the destination's own keys, as far as the guard allows that now. */
  async applyDeferred(): Promise<void> {
    const guard = this.#guard;
    const extra = this.#extra;
    if (guard.release()) {
      this.#extra = new KeyNames();
      // An update keeps a key that the source has created since.
      if (extra.usage <= 1) await this.#updateListed(extra);
      else for await (const { db, keys } of this.#findExtraKeys()) await this.#update(db, keys, "copied");
    }
    if (guard.keepsValues) return;
    const { kept } = guard;
    guard.kept = new KeyNames();
    if (kept.usage <= 1) await this.#updateListed(kept);
    else await this.#copyDatabases(await this.#source.databases());
  }

  /** Copies one batch of changed keys, and returns their number. */
  async copyBatch({ includesPostponed = false, isComparing = false }: BatchOptions = {}): Promise<number> {
    const keys = this.#feed.pending.take(batchKeys, includesPostponed).map(keyOf);
    // List the databases after taking the names, one of which may be the first key of its database.
    this.#addDatabases((await this.#feed.poll()).databases.keys());
    for (const db of this.#databases) await this.#update(db, keys, "again", isComparing);
    return keys.length;
  }

  /** Copies all keys that are pending at the time of the call. */
  async drain({ isComparing = false }: Pick<BatchOptions, "isComparing"> = {}): Promise<void> {
    for (let left = this.#feed.pending.size; left > 0; left -= batchKeys)
      await this.copyBatch({ includesPostponed: true, isComparing });
  }

  /** Marks the streams whose consumer groups differ as pending, because Redis sends no invalidations for those. */
  async compareStreams(): Promise<void> {
    // kvorum does send them. One comparison remains necessary, because the full pass ignores delivery times.
    if (this.#source.isKvorum && this.#hasComparedStreams) return;
    this.#hasComparedStreams = true;
    const compare = async ([db, name]: KeyId): Promise<void> => {
      const isSame = await hasSameStreamState(keyOf(name), this.#transfer.readerOf(db), (words) =>
        this.#parts.cluster.ask(db, words),
      );
      if (!isSame) this.#feed.pending.add(name);
    };
    const ids = [...this.#streams.keys()];
    for (let at = 0; at < ids.length; at += batchStreams)
      await Promise.all(
        ids
          .slice(at, at + batchStreams)
          .map(parseId)
          .map(compare),
      );
  }

  /** Marks the keys that could not be copied as pending. */
  retryFailures(): void {
    for (const id of this.#failures.keys()) this.#feed.pending.add(parseId(id)[1]);
  }

  reportFailures(): void {
    for (const [id, problem] of this.#failures) {
      const [db, name] = parseId(id);
      this.#parts.report.add(problem, db, keyOf(name));
    }
  }

  async #copyDatabases(databases: Databases, onProgress?: (done: number) => void): Promise<void> {
    let done = 0;
    for (const db of databases.keys())
      for await (const keys of batchesOf(this.#source.keys(db))) {
        await this.#update(db, keys, "copied", this.#filled.includes(db));
        await this.#limitBacklog();
        done += keys.length;
        onProgress?.(done);
      }
  }

  async #updateListed(names: KeyNames<true>): Promise<void> {
    for (const db of this.#filled) {
      const ids = [...names.keys()].filter((id) => parseId(id)[0] === db);
      for (let at = 0; at < ids.length; at += batchKeys) {
        const keys = ids.slice(at, at + batchKeys).map((id) => keyOf(parseId(id)[1]));
        await this.#update(db, keys, "copied");
        await this.#limitBacklog();
      }
    }
  }

  /** Returns the keys whose update destroys no value that the guard keeps, and records the others. */
  async #withoutKept(db: number, keys: readonly Buffer[]): Promise<readonly Buffer[]> {
    const { keepsValues, kept, hasComparedAll } = this.#guard;
    if (!keepsValues || !this.#filled.includes(db)) return keys;
    const isListed = hasComparedAll && kept.usage <= 1 && this.#extra.usage <= 1;
    const conflicts = isListed ? undefined : await this.#transfer.conflicts(db, keys);
    return keys.filter((key) => {
      const id = idOf([db, nameOf(key)]);
      const isKept = kept.has(id) || this.#extra.has(id) || conflicts?.has(key);
      if (isKept && kept.usage <= 1) kept.set(id, true);
      return !isKept;
    });
  }

  async #listExtraKeys(): Promise<void> {
    let [count, total] = [0, 0];
    for await (const { db, keys, scanned } of this.#findExtraKeys()) {
      count += keys.length;
      total += scanned;
      for (const key of keys) if (this.#extra.usage <= 1) this.#extra.set(idOf([db, nameOf(key)]), true);
    }
    const { isKvorum, seeds, primaries } = this.#parts.cluster;
    this.#guard.review(
      count,
      total,
      visible(this.#source.address),
      visible((isKvorum ? seeds : primaries).join()),
    );
  }

  /** Scans the destination in batches, and yields the keys of each that the source lacks. */
  async *#findExtraKeys(): AsyncIterable<{ db: number; keys: Buffer[]; scanned: number }> {
    for (const db of this.#filled)
      for await (const keys of batchesOf(this.#parts.cluster.keys(db))) {
        const ask = this.#transfer.readerOf(db);
        const found = await Promise.all(keys.map((key) => ask(["EXISTS", key])));
        yield { db, keys: keys.filter((_, i) => found[i] !== 1), scanned: keys.length };
        await this.#limitBacklog();
      }
  }

  async #limitBacklog(): Promise<void> {
    if (this.#feed.pending.usage > backlogUsage) await this.drain();
  }

  #addDatabases(databases: Iterable<number>): void {
    for (const db of databases) {
      if (!this.#source.includes(db)) continue;
      checkDatabase(db, this.#databaseCount);
      if (db > 0 && db === this.#etcdDatabase)
        throw new KvorumError(
          "ERR",
          `the source has keys in database ${db}, which the destination reserves for etcd clients: change etcd-database, or name another database in the source URL`,
        );
      this.#databases.add(db);
    }
  }

  async #update(
    db: number,
    keys: readonly Buffer[],
    counter: "copied" | "again",
    isComparing: boolean = false,
  ): Promise<void> {
    await this.#transfer.update(db, await this.#withoutKept(db, keys), isComparing, (update) => {
      this.#remember(db, update);
      const { action, problem } = update;
      if (problem === "" && action !== "none") this.#parts.report[action === "copied" ? counter : action]++;
    });
    if (this.#streams.usage + this.#failures.usage > 1)
      throw new KvorumError(
        "ERR",
        `the names of ${this.#streams.size} streams and ${this.#failures.size} keys that cannot be copied exceed ${limits.followedNamesBytesMax} bytes: import without --follow`,
      );
  }

  #remember(db: number, { key, problem, isStream, largeValueMs }: KeyUpdate): void {
    const id = idOf([db, nameOf(key)]);
    if (isStream) this.#streams.set(id, true);
    else this.#streams.delete(id);
    if (problem === "") this.#failures.delete(id);
    else this.#failures.set(id, problem);
    if (largeValueMs > 0) this.#feed.pending.postpone(nameOf(key), largeValueMs);
  }
}

type KeyId = readonly [db: number, name: string];

function idOf([db, name]: KeyId): string {
  return String.fromCharCode(db) + name;
}

function parseId(id: string): KeyId {
  return [id.charCodeAt(0), id.slice(1)];
}

/** Joins SCAN pages into batches without duplicates. */
async function* batchesOf(
  pages: AsyncIterable<readonly Buffer[]>,
): AsyncGenerator<Buffer[], void, undefined> {
  const batch = new Map<string, Buffer>();
  for await (const page of pages) {
    for (const key of page) batch.set(nameOf(key), key);
    if (batch.size < batchKeys) continue;
    yield [...batch.values()];
    batch.clear();
  }
  yield [...batch.values()];
}
