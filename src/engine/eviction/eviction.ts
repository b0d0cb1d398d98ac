import { limits } from "../../base/limits.ts";
import { Span } from "../collections/item.ts";
import { treeBytesOf } from "../collections/size.ts";
import type { Engine } from "../engine.ts";
import { clusterTimeOf } from "../keys/deadline.ts";
import type { Keyspace } from "../keys/keyspace.ts";
import { bytesOf, createdOf, deadlineOf, keyLength, keyStart, recordLength } from "../memory/record.ts";
import { readKeyOf } from "../memory/record-key.ts";
import type { Image } from "../snapshot/image.ts";
import type { Accesses } from "./accesses.ts";
import { type EvictionPolicy, policyNamed } from "./policy.ts";

/** Keys of one database that are to be removed. */
export interface Victims {
  readonly db: number;
  readonly keys: Buffer[];
  /** About the memory that these keys take. */
  bytes: number;
}

/**
 * Chooses keys that make room when memory is full. The member that asks brings the removal into the log, so that all
 * members remove the same keys. Choosing changes nothing.
 */
export class Eviction {
  policy: EvictionPolicy | undefined;
  /** Keys that are looked at for each key that goes: Redis' maxmemory-samples. */
  samples = 5;
  readonly accesses: Accesses;
  readonly #engine: Engine;
  #draw = 1;
  /** Bytes of evicted collections that stay in memory until the image has ended which is being taken. */
  readonly #lingering = new WeakMap<Image, number>();

  constructor(engine: Engine, accesses: Accesses) {
    this.#engine = engine;
    this.accesses = accesses;
  }

  /** Sets the policy by its name in `maxmemory-policy`. */
  setPolicy(name: string): void {
    this.policy = policyNamed(name);
    const by = this.policy?.by;
    const kind = by === "lru" || by === "lfu" ? by : undefined;
    if (kind === this.accesses.kind) return;
    for (const { uses } of this.#engine.keyspaces) uses.forgetUses();
    this.accesses.begin(kind, this.#engine.now);
  }

  /** Bytes of memory that no eviction would lessen: gaps between records, and what only a snapshot needs. */
  get looseBytes(): number {
    const { gapBytes, image } = this.#engine;
    return image === undefined
      ? gapBytes
      : gapBytes + image.residentBytes + (this.#lingering.get(image) ?? 0);
  }

  /** Whether a key may be evicted. One with a lease stays: a lock would be gone, and its owner would not know. */
  mayGo({ arena, leases, db }: Keyspace, handle: number, isVolatile: boolean): boolean {
    if (isVolatile && deadlineOf(arena, handle) === 0) return false;
    return !leases.hasKeysIn(db) || !leases.has(db, readKeyOf(arena, handle, sampledKey));
  }

  /** A key is about to be evicted. */
  goes(keyspace: Keyspace, handle: number): void {
    const { arena, saver } = keyspace;
    const { image } = this.#engine;
    if (image === undefined || saver === undefined || createdOf(arena, handle) > saver.revision) return;
    this.#lingering.set(image, (this.#lingering.get(image) ?? 0) + treeBytesOf(keyspace, handle));
  }

  /** Whether elements of removed collections wait to be freed. */
  get hasGarbage(): boolean {
    return this.#engine.keyspaces.some(({ nodes }) => nodes.hasGarbage);
  }

  /** Frees some of that garbage, and closes some gaps. */
  tidy(): void {
    this.#engine.tidy();
  }

  /** Gives back the empty memory that is kept for reuse. */
  dropSpares(): void {
    this.#engine.keyspaces[0]!.dropSpares();
  }

  /** Whether memory is nearly used up, so that gaps are closed sooner. */
  set isTight(isTight: boolean) {
    this.#engine.isTight = isTight;
  }

  /** Up to `most` keys that take about `bytes` together, the coldest of a sample; none if no key may go. */
  choose(bytes: number, most: number): Victims[] {
    const { policy } = this;
    if (policy === undefined) return [];
    const { keyspaces, recordBytes, revision } = this.#engine;
    // Members that drew the same numbers would choose the same keys.
    this.#draw ^= Math.imul(revision, 0x9e3779b1) ^ bytes;
    const records = keyspaces.reduce((sum, keyspace) => sum + keyspace.records, 0);
    if (records === 0) return [];
    const perKey = this.samples * samplesFactor;
    const needed = Math.ceil(bytes / (recordBytes / records + entryBytes));
    const count = Math.min(needed, most, Math.floor(limits.evictionCandidatesMax / perKey));
    const found = this.#sample(policy, Math.max(candidatesMin, count * perKey));
    const chosen = new Map<number, Victims>();
    let left = bytes;
    for (const { keyspace, handle } of coldest(found, count)) {
      if (left <= 0) break;
      const { arena, db } = keyspace;
      const size = recordLength(arena, handle) + treeBytesOf(keyspace, handle) + entryBytes;
      const victims = chosen.get(db) ?? { db, keys: [], bytes: 0 };
      chosen.set(db, victims);
      const start = keyStart(arena, handle);
      victims.keys.push(
        Buffer.from(bytesOf(arena, handle).subarray(start, start + keyLength(arena, handle))),
      );
      victims.bytes += size;
      left -= size;
    }
    return [...chosen.values()];
  }

  /** Finds about `wanted` random keys that may go. */
  #sample(policy: EvictionPolicy, wanted: number): Candidate[] {
    const found: Candidate[] = [];
    const seen = new Set<number>();
    const total = this.#engine.keyspaces.reduce((sum, keyspace) => sum + sizeOf(keyspace, policy), 0);
    if (total === 0) return found;
    for (let rounds = roundsMax; rounds > 0 && found.length < wanted; rounds--) {
      const keyspace = this.#drawKeyspace(policy, total);
      keyspace.sample(policy.isVolatile, this.#random(2 ** 31), perRound, (handle, hash) => {
        const id = handle * limits.databases + keyspace.db;
        if (seen.has(id)) return;
        seen.add(id);
        if (this.mayGo(keyspace, handle, policy.isVolatile))
          found.push({ keyspace, handle, coldness: this.#coldness(policy, keyspace, handle, hash) });
      });
      if (seen.size >= total) break;
    }
    return found;
  }

  #coldness({ by }: EvictionPolicy, keyspace: Keyspace, handle: number, hash: number): number {
    if (by === "random") return this.#random(2 ** 31);
    if (by === "ttl") return -clusterTimeOf(deadlineOf(keyspace.arena, handle), this.#engine.wallAheadMs);
    return this.accesses.coldness(keyspace, hash, this.#engine.now);
  }

  /** Draws a database, those with more keys more often. */
  #drawKeyspace(policy: EvictionPolicy, total: number): Keyspace {
    let left = this.#random(total);
    for (const keyspace of this.#engine.keyspaces) {
      left -= sizeOf(keyspace, policy);
      if (left < 0) return keyspace;
    }
    return this.#engine.keyspaces[0]!;
  }

  /** A whole number below another one. */
  #random(below: number): number {
    this.#draw = Math.imul(this.#draw ^ (this.#draw >>> 15), 0x2c1b3c6d) + 0x9e3779b9;
    let mixed = this.#draw ^ (this.#draw >>> 16);
    mixed = Math.imul(mixed, 0x85ebca6b);
    return Math.floor((((mixed ^ (mixed >>> 13)) >>> 0) / 2 ** 32) * below);
  }
}

interface Candidate {
  readonly keyspace: Keyspace;
  readonly handle: number;
  /** The higher, the sooner the key goes. */
  readonly coldness: number;
}

/** The `count` coldest candidates, coldest first. Sorting plain numbers to find the bound is faster than sorting all candidates. */
function coldest(found: readonly Candidate[], count: number): Candidate[] {
  const bound = new Float64Array(found.map(({ coldness }) => coldness)).sort()[
    Math.max(0, found.length - count)
  ]!;
  const colder = found.filter(({ coldness }) => coldness > bound).sort((a, b) => b.coldness - a.coldness);
  return colder.concat(found.filter(({ coldness }) => coldness === bound)).slice(0, count);
}

function sizeOf({ records, recordsWithDeadline }: Keyspace, { isVolatile }: EvictionPolicy): number {
  return isVolatile ? recordsWithDeadline : records;
}

/** Neighbours that are looked at from each random place. Their names have nothing in common, only their hashes. */
const perRound = 8;
/** Twice the rounds of the largest sample: some keys are met again, or have a lease. */
const roundsMax = (2 * limits.evictionCandidatesMax) / perRound;
const candidatesMin = 32;
/** Redis keeps the best candidates of earlier samples. Here each sample is larger instead. */
const samplesFactor = 2;
/** Bytes of the index for a key, with the cell for its use. */
const entryBytes = 15;

/** The key of a record that is looked at. */
const sampledKey: Span = new Span();
