import { Output } from "../../../rdb/output.ts";
import { type RdbVersion, redis7Version, valkeyVersion } from "../../../rdb/version.ts";
import { ValueWriter } from "../../../rdb/write-value.ts";
import type { State } from "../../state/state.ts";
import { modifiedOf } from "../../storage/memory/record.ts";
import { isTree } from "../../storage/trees/head.ts";
import { valueTypeOf } from "../../types/index.ts";
import { chunksOf } from "./chunks.ts";
import { ExpiryTimes } from "./expiry-times.ts";

/** One version of a key, which stays readable until `close` while writes continue. */
export interface KeyDump {
  readonly revision: number;
  /** The remaining TTL when the dump began; Infinity if the key does not expire. */
  readonly ttlMs: number;
  readonly version: RdbVersion;
  /** Differs from `version` for a hash with field TTLs, which Valkey encodes in its own way. */
  readonly versionForValkey: RdbVersion;
  /** Returns the DUMP payload without its footer. Calls with the same argument return the same bytes. */
  chunks(isForValkey?: boolean): Iterable<Buffer>;
  close(): void;
}

/** Returns undefined if the key does not exist. `timeMs` is the cluster time. Must not be called while a write is half applied. */
export function dumpKey(
  state: State,
  db: number,
  key: Buffer,
  timeMs: number = state.now,
): KeyDump | undefined {
  const keyspace = state.keyspaces[db]!;
  const { arena, nodes } = keyspace;
  const handle = keyspace.peek(key, 0, key.length);
  if (handle === 0) return undefined;
  const times = new ExpiryTimes(state);
  const expiresMs = times.of(db, arena, handle);
  times.close();
  const value = valueTypeOf(arena, handle).openRdb(keyspace, handle, state.wallAheadMs);
  const versionForValkey = value.version === redis7Version ? valkeyVersion : value.version;
  const encode = (version: RdbVersion): Iterable<Buffer> => {
    const out = new Output();
    return chunksOf(value.write(new ValueWriter(out, version)), out);
  };
  const hold = isTree(arena, handle) ? nodes.beginRead(state.revision) : undefined;
  if (arena.isLarge(handle)) arena.lend(handle);
  const copy = hold === undefined && !arena.isLarge(handle) ? [...encode(value.version)] : undefined;
  const valkeyCopy =
    copy !== undefined && versionForValkey !== value.version ? [...encode(versionForValkey)] : copy;
  return {
    revision: modifiedOf(arena, handle),
    ttlMs: (expiresMs || Number.POSITIVE_INFINITY) - state.wallAheadMs - timeMs,
    version: value.version,
    versionForValkey,
    chunks: (isForValkey) =>
      isForValkey ? (valkeyCopy ?? encode(versionForValkey)) : (copy ?? encode(value.version)),
    close() {
      if (hold === undefined) return;
      nodes.endRead(hold);
      state.databases.retireUnused(keyspace);
    },
  };
}
