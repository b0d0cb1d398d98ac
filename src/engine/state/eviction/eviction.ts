import { limits } from "../../../base/limits.ts";
import type { Accesses } from "../../storage/keys/accesses.ts";
import { CandidateSet } from "../../storage/keys/candidate-set.ts";
import { clusterTimeOf } from "../../storage/keys/deadline.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import {
  bytesOf,
  deadlineOf,
  isEtcdKey,
  keyLength,
  keyStart,
  modifiedOf,
  recordLength,
} from "../../storage/memory/record.ts";
import { readKeyOf } from "../../storage/memory/record-key.ts";
import { Span } from "../../storage/trees/item.ts";
import { treeBytesOf } from "../../types/size.ts";
import type { State } from "../state.ts";
import { type EvictionPolicy, policyNamed } from "./policy.ts";
import { lastUnmarkedRevision, mayBeEtcdKey } from "./unmarked-keys.ts";

/** The keys chosen for eviction in one database. */
export interface Victims {
  readonly db: number;
  /** Whether a key must be kept if it loses its TTL in the meantime. */
  readonly isVolatile: boolean;
  readonly keys: Buffer[];
  /** Identifies each key for the `pending` argument of `Eviction.choose`. */
  readonly ids: number[];
  /** The approximate memory usage of these keys, in bytes. */
  bytes: number;
}

/**
 * Chooses the keys to evict when memory is full. Choosing changes nothing: the caller proposes the removal to
 * the log, so that all members remove the same keys.
 */
export class Eviction {
  /** The number of keys that each database has lost since startup. */
  readonly evictedKeys: Float64Array = new Float64Array(limits.databasesMax);
  /** The number of keys sampled per evicted key: Redis' maxmemory-samples. */
  samples = 5;
  /** Whether the last `choose` proved that no key is evictable. An empty result alone may mean that the search is not finished. */
  isExhausted = false;
  /**
   * Whether any member serves the etcd API. If so, keys that an older release may have written for etcd
   * clients are exempt from eviction.
   */
  servesEtcd: () => boolean = () => false;
  readonly accesses: Accesses;
  readonly #state: State;
  #policies: readonly (EvictionPolicy | undefined)[] = [];
  #seed = 1;

  constructor(state: State, accesses: Accesses) {
    this.#state = state;
    this.accesses = accesses;
  }

  /** The keys of a database, for `accesses`. */
  keyspaceOf(db: number): Keyspace | undefined {
    return this.#state.keyspaces[db];
  }

  /** Sets the policy of the listed `databases`, and that of all others. */
  setPolicy(name: string, databases: readonly { readonly db: number; readonly policy: string }[] = []): void {
    const policies = new Array<EvictionPolicy | undefined>(limits.databasesMax).fill(policyNamed(name));
    for (const { db, policy } of databases) policies[db] = policyNamed(policy);
    this.#policies = policies;
    const kinds = policies.map((one) => (one?.by === "lru" || one?.by === "lfu" ? one.by : undefined));
    this.accesses.track(kinds, this.#state.keyspaces, this.#state.now);
  }

  /** Returns undefined if the keys of the database are never evicted. */
  policyOf(db: number): EvictionPolicy | undefined {
    return this.#state.isReservedForEtcd(db) ? undefined : this.#policies[db];
  }

  /** Estimates the fraction of a database's keys that its policy may evict. */
  evictableShareOf(db: number): number {
    const policy = this.policyOf(db);
    const keyspace = this.#state.keyspaces[db];
    if (policy === undefined || keyspace === undefined) return 0;
    return policy.isVolatile ? keyspace.deadlines.size / Math.max(1, keyspace.records) : 1;
  }

  /** The resident bytes that hold no current data, except in a reserved etcd database: fragmentation, and data retained only for a snapshot or a read. */
  get looseBytes(): number {
    const { image, etcdDatabase: db, etcdKeyspace, history } = this.#state;
    let { gapBytes } = this.#state;
    if (db !== 0) gapBytes -= etcdKeyspace.gapBytes + history.residentBytesOf(db) - history.bytesOf(db);
    for (const { db: each, nodes } of this.#state.keyspaces)
      if (!this.#state.isReservedForEtcd(each)) gapBytes += nodes.looseBytes;
    return gapBytes + (image?.residentBytes ?? 0);
  }

  /**
   * Whether a key may be evicted. Keys written through the etcd API, keys in a database reserved for it and keys with
   * a lease are exempt, since their owners rely on them. With `isVolatile`, so are keys without a TTL.
   */
  mayGo(keyspace: Keyspace, handle: number, isVolatile: boolean): boolean {
    const { arena, db } = keyspace;
    const { leases, shard } = this.#state;
    // Only the owner of a key can report its eviction.
    if (shard.isImported(keyspace, handle)) return false;
    if (this.#state.isReservedForEtcd(db)) return false;
    if (isEtcdKey(arena, handle) || (isVolatile && deadlineOf(arena, handle) === 0)) return false;
    return !leases.hasKeysIn(db) || !leases.has(db, readKeyOf(arena, handle, sampledKey));
  }

  /** Whether tree nodes of removed collections are still waiting to be freed. */
  get hasGarbage(): boolean {
    return this.#state.keyspaces.some(({ nodes }) => nodes.hasGarbage);
  }

  /** Frees some tree nodes of removed collections, or runs one defragmentation step. Also indexes the last writes. Returns whether there was work. */
  tidy(): boolean {
    return this.#state.maintain(0);
  }

  /** Frees some tree nodes of removed collections. Unlike `compact`, it is allowed during a command. Returns whether there were any. */
  collectGarbage(): boolean {
    const nodes = this.#state.keyspaces.find((keyspace) => keyspace.nodes.hasGarbage)?.nodes;
    nodes?.collectGarbage(limits.nodesFreedPerTick);
    return nodes !== undefined;
  }

  /** Does one step that releases memory, in any database that has such work. Returns false if there is none, or if a write is running. */
  compact(): boolean {
    const { isWritingInSlices, isInTransaction, keyspaces, tables, history, indexes } = this.#state;
    if (isWritingInSlices || isInTransaction) return false;
    return (
      history.maintain() ||
      keyspaces.some((keyspace) => keyspace.compact()) ||
      tables.compact() ||
      indexes.compact()
    );
  }

  /** The bytes that `dropSpares` would release. */
  get spareBytes(): number {
    return this.#state.pages.spareBytes + this.#state.segments.spareBytes;
  }

  /** The bytes of the pages that were freed since the last `releaseFreed`, and have not been reused. */
  get freedBytes(): number {
    const { pages } = this.#state;
    return pages.spareBytes + pages.droppedBytes;
  }

  /**
   * If at least `bytesMin` were freed since the last release, drops the spare pages and returns true. The caller then
   * runs the garbage collector.
   */
  releaseFreed(bytesMin: number): boolean {
    const { pages, image } = this.#state;
    if (this.freedBytes < bytesMin) return false;
    this.dropSpares();
    // A running snapshot may still reference the buffers, so they need another collection.
    if (image === undefined) pages.droppedBytes = 0;
    return true;
  }

  /** Releases the free pages and index segments that are pooled for reuse. */
  dropSpares(): void {
    this.#state.pages.dropSpares();
    this.#state.segments.dropSpares();
  }

  /** See `ApplyContext.isTight`. */
  get isTight(): boolean {
    return this.#state.context.isTight;
  }

  set isTight(isTight: boolean) {
    this.#state.context.isTight = isTight;
  }

  /**
   * Samples the keys of the databases that `includes` accepts, and returns the best eviction candidates: at most `maxKeys`
   * keys, which free about `bytes` together. Skips the keys in `pending`, whose eviction is in flight. If the result is
   * empty, check `isExhausted`.
   */
  choose(
    bytes: number,
    maxKeys: number,
    pending: ReadonlySet<number> = new Set(),
    includes: (db: number) => boolean = () => true,
  ): Victims[] {
    this.isExhausted = true;
    // Vary the seed, since members with the same random sequence would choose the same keys.
    this.#seed ^= Math.imul(this.#state.revision, 0x9e3779b1) ^ bytes;
    for (const group of this.#groups(includes)) {
      const victims = this.#chooseIn(group, bytes, maxKeys, pending);
      if (victims.length > 0) return victims;
    }
    return [];
  }

  /**
   * Groups the databases that can lose keys by their policy, because the keys of different policies cannot be ranked
   * against each other. The order is random, and a group comes first in proportion to its evictable memory.
   */
  #groups(includes: (db: number) => boolean): Group[] {
    const groups: Group[] = [];
    for (const keyspace of this.#state.keyspaces) {
      const policy = keyspace.records > 0 && includes(keyspace.db) ? this.policyOf(keyspace.db) : undefined;
      if (policy === undefined) continue;
      let group = groups.find((one) => one.policy === policy);
      if (group === undefined) {
        group = { policy, keyspaces: [], weight: 0 };
        groups.push(group);
      }
      group.keyspaces.push(keyspace);
      group.weight += keyspace.usedBytes * this.evictableShareOf(keyspace.db);
    }
    if (groups.length < 2) return groups;
    let left = this.#random(groups.reduce((sum, { weight }) => sum + weight, 0));
    let first = 0;
    while (first < groups.length && left >= groups[first]!.weight) left -= groups[first++]!.weight;
    return [...groups.slice(first), ...groups.slice(0, first)];
  }

  #chooseIn(
    { policy, keyspaces }: Group,
    bytes: number,
    maxKeys: number,
    pending: ReadonlySet<number>,
  ): Victims[] {
    const records = keyspaces.reduce((sum, keyspace) => sum + keyspace.records, 0);
    const recordBytes = keyspaces.reduce((sum, keyspace) => sum + keyspace.usedBytes, 0);
    const perKey = this.samples * samplesFactor;
    const needed = Math.ceil(bytes / (recordBytes / records + entryBytes));
    const count = Math.min(needed, maxKeys, Math.floor(limits.evictionCandidatesMax / perKey));
    const found = this.#sample(keyspaces, policy, Math.max(candidatesMin, count * perKey), pending);
    const chosen = new Map<number, Victims>();
    let left = bytes;
    for (const { keyspace, handle, hash } of coldest(found, count)) {
      if (left <= 0) break;
      const { arena, db } = keyspace;
      const size = recordLength(arena, handle) + treeBytesOf(keyspace, handle) + entryBytes;
      const victims = chosen.get(db) ?? { db, isVolatile: policy.isVolatile, keys: [], ids: [], bytes: 0 };
      chosen.set(db, victims);
      const start = keyStart(arena, handle);
      victims.keys.push(
        Buffer.from(bytesOf(arena, handle).subarray(start, start + keyLength(arena, handle))),
      );
      victims.ids.push(hash ^ db);
      victims.bytes += size;
      left -= size;
    }
    return [...chosen.values()];
  }

  /** Finds about `wanted` random evictable keys. */
  #sample(
    keyspaces: readonly Keyspace[],
    policy: EvictionPolicy,
    wanted: number,
    pending: ReadonlySet<number>,
  ): Candidate[] {
    const rules = this.#rules(policy);
    for (const keyspace of keyspaces) {
      if (keyspace.candidates?.rule !== rules[keyspace.db]!.name) keyspace.candidates = undefined;
      keyspace.candidates?.scan();
    }
    const found: Candidate[] = [];
    const seen = new Set<number>();
    /**
     * Per database: the number of sampled keys that are exempt from eviction, minus `protectedPerEvictable`
     * for each evictable one. At `excessMax`, the database switches to a `CandidateSet`.
     */
    const excess = rules.map(() => 0);
    for (let rounds = roundsMax; rounds > 0 && found.length < wanted; rounds--) {
      const total = populationOf(keyspaces, policy);
      if (seen.size >= total) break;
      const keyspace = this.#drawKeyspace(keyspaces, policy, total);
      const { db, candidates } = keyspace;
      const { name, allows } = rules[db]!;
      const visit = (handle: number, hash: number): void => {
        const isEvictable = candidates !== undefined || allows(handle);
        excess[db]! += isEvictable ? -protectedPerEvictable : 1;
        const id = handle * rules.length + db;
        if (!isEvictable || seen.has(id)) return;
        seen.add(id);
        if (pending.has(hash ^ db)) return;
        found.push({ keyspace, handle, hash, coldness: this.#coldness(policy, keyspace, handle, hash) });
      };
      if (candidates !== undefined) candidates.sample(this.#random(2 ** 31), perRound, visit);
      else keyspace.store.sample(policy.isVolatile, this.#random(2 ** 31), perRound, visit);
      if (excess[db]! < excessMax) continue;
      excess[db] = 0;
      keyspace.candidates = new CandidateSet(keyspace, name, allows);
      keyspace.candidates.scan();
    }
    this.isExhausted &&=
      populationOf(keyspaces, policy) === 0 &&
      keyspaces.every(({ candidates }) => candidates?.isComplete !== false);
    return found;
  }

  /** Returns the current eviction criteria for each database. */
  #rules({ isVolatile }: EvictionPolicy): Rule[] {
    const unmarked = lastUnmarkedRevision(this.#state);
    return this.#state.keyspaces.map((keyspace) => {
      const upTo = keyspace.db === 0 && unmarked > 0 && this.servesEtcd() ? unmarked : 0;
      return {
        name: `${isVolatile} ${upTo} ${this.#state.shard.ownership.importing?.ticket}`,
        allows: (handle) =>
          !mayBeEtcdKey(keyspace.arena, handle, upTo) && this.mayGo(keyspace, handle, isVolatile),
      };
    });
  }

  #coldness({ by }: EvictionPolicy, keyspace: Keyspace, handle: number, hash: number): number {
    if (by === "random") return this.#random(2 ** 31);
    if (by === "lrm") return -modifiedOf(keyspace.arena, handle);
    if (by === "ttl") return -clusterTimeOf(deadlineOf(keyspace.arena, handle), this.#state.wallAheadMs);
    return this.accesses.coldness(keyspace, hash, this.#state.now);
  }

  /** Picks a random database, weighted by its number of keys. */
  #drawKeyspace(keyspaces: readonly Keyspace[], policy: EvictionPolicy, total: number): Keyspace {
    let left = this.#random(total);
    for (const keyspace of keyspaces) {
      left -= sizeOf(keyspace, policy);
      if (left < 0) return keyspace;
    }
    return keyspaces[0]!;
  }

  /** A pseudorandom integer in [0, below). */
  #random(below: number): number {
    this.#seed = Math.imul(this.#seed ^ (this.#seed >>> 15), 0x2c1b3c6d) + 0x9e3779b9;
    let mixed = this.#seed ^ (this.#seed >>> 16);
    mixed = Math.imul(mixed, 0x85ebca6b);
    return Math.floor((((mixed ^ (mixed >>> 13)) >>> 0) / 2 ** 32) * below);
  }
}

/** Databases with the same policy. */
interface Group {
  readonly policy: EvictionPolicy;
  readonly keyspaces: Keyspace[];
  /** The approximate bytes that the policy may evict. */
  weight: number;
}

/** The criteria for which keys of one database may be evicted. Rules with the same name are equivalent. */
interface Rule {
  readonly name: string;
  readonly allows: (handle: number) => boolean;
}

interface Candidate {
  readonly keyspace: Keyspace;
  readonly handle: number;
  readonly hash: number;
  /** The higher, the sooner the key is evicted. */
  readonly coldness: number;
}

/**
 * Returns the `count` candidates with the highest `coldness`, highest first. Finding the cutoff by sorting a
 * Float64Array is faster than sorting the candidate objects.
 */
function coldest(found: readonly Candidate[], count: number): Candidate[] {
  const bound = new Float64Array(found.map(({ coldness }) => coldness)).sort()[
    Math.max(0, found.length - count)
  ]!;
  const colder = found.filter(({ coldness }) => coldness > bound).sort((a, b) => b.coldness - a.coldness);
  return colder.concat(found.filter(({ coldness }) => coldness === bound)).slice(0, count);
}

/** The number of keys that samples are drawn from. */
function populationOf(keyspaces: readonly Keyspace[], policy: EvictionPolicy): number {
  let total = 0;
  for (const keyspace of keyspaces) total += sizeOf(keyspace, policy);
  return total;
}

function sizeOf(keyspace: Keyspace, { isVolatile }: EvictionPolicy): number {
  return keyspace.candidates?.size ?? (isVolatile ? keyspace.deadlines.size : keyspace.records);
}

/**
 * Number of adjacent index entries sampled at each random position. Their keys are unrelated, since the index
 * is in hash order.
 */
const perRound = 8;
/** Maximum sampling rounds: twice what the largest sample needs, since some keys are duplicates or exempt. */
const roundsMax = (2 * limits.evictionCandidatesMax) / perRound;
const candidatesMin = 32;
/**
 * Ratio of exempt to evictable sampled keys above which a database switches from random sampling to a
 * `CandidateSet`. `excessMax` is the margin, in keys.
 */
const protectedPerEvictable = 7;
const excessMax = 64;
/** Multiplier for maxmemory-samples. It compensates for not keeping a candidate pool as Redis does. */
const samplesFactor = 2;
/** Bytes of the index per key, including its access statistics. */
const entryBytes = 15;

/** The key of the record being checked. */
const sampledKey: Span = new Span();
