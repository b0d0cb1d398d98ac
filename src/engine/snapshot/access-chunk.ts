import { viewOf } from "../../base/words.ts";
import { refuseChunk as refuse } from "../state/chunk-fault.ts";
import type { State } from "../state/state.ts";
import type { Accesses } from "../storage/keys/accesses.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import type { Chunk } from "./chunk-queue.ts";

/**
 * The first byte of a chunk with LRU or LFU statistics. They differ between members, and are not part of the replicated state.
 * Access chunks come last in a snapshot, when the loader has the keys and the stored eviction policy. Layout, little endian:
 *
 *     0  u8   kind
 *     1  u8   database
 *     2  u8   0 for LRU, 1 for LFU
 *     3  f64  epoch of the cells, in cluster time
 *    11  ┌ u32  hash of a key                      ┐ for each key
 *        └ u32  cell (storage/keys/accesses.ts)    ┘
 */
export const accessKind = 8;
const headerBytes = 11;
const itemBytes = 8;
const trackingKinds = ["lru", "lfu"] as const;
/** Encoding this many keys takes a fraction of a millisecond. */
const keysPerChunk = 4_096;

/**
 * Yields the statistics of `keyspaces`, which are indexed by their database numbers in the snapshot. Keys may change between
 * two chunks: the loader ignores hashes that it does not know.
 */
export function* accessChunks(accesses: Accesses, keyspaces: readonly Keyspace[]): Generator<Chunk> {
  const { epochMs } = accesses;
  if (!Number.isFinite(epochMs)) return;
  const kinds = keyspaces.map((_, db) => accesses.kinds[db]);
  for (const [db, keyspace] of keyspaces.entries()) {
    const kind = kinds[db];
    if (kind === undefined) continue;
    for (let from = 0; from >= 0 && keyspace.records > 0 && accesses.kinds[keyspace.db] === kind;) {
      const count = Math.min(keyspace.records, keysPerChunk);
      const chunk = Buffer.alloc(headerBytes + count * itemBytes);
      const view = viewOf(chunk);
      chunk.set([accessKind, db, trackingKinds.indexOf(kind)]);
      view.setFloat64(3, epochMs, true);
      let end = headerBytes;
      from = keyspace.walk(from, count, (_, hash) => {
        // The walk exceeds `count` only for keys with the same hash, which share a cell.
        if (end === chunk.length) return;
        view.setInt32(end, hash, true);
        view.setInt32(end + 4, keyspace.uses.useOf(hash), true);
        end += itemBytes;
      });
      yield [chunk.subarray(0, end)];
    }
  }
}

/** Throws KvorumError if a chunk of statistics is damaged. */
export function checkAccessChunk(chunk: Buffer): void {
  const hasWholeItems = chunk.length >= headerBytes && (chunk.length - headerBytes) % itemBytes === 0;
  if (!hasWholeItems || chunk[2]! >= trackingKinds.length || !Number.isFinite(chunk.readDoubleLE(3)))
    refuse(0, "damaged access statistics");
}

/** Loads a chunk of statistics, unless the eviction policy does not use them. Throws KvorumError if it is damaged. */
export function loadAccessChunk({ accesses, keyspaces }: State, chunk: Buffer): void {
  checkAccessChunk(chunk);
  const { db, uses } = keyspaces[chunk[1]!] ?? refuse(0, "access statistics of no database");
  if (!accesses.adopt(db, trackingKinds[chunk[2]!]!, chunk.readDoubleLE(3))) return;
  const view = viewOf(chunk);
  for (let at = headerBytes; at < chunk.length; at += itemBytes) {
    const hash = view.getInt32(at, true);
    if (hash < 0) refuse(at, "damaged access statistics");
    uses.setUse(hash, view.getInt32(at + 4, true));
  }
}
