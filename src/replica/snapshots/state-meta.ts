import type { Engine } from "../../engine/engine.ts";
import type { ClusterIdentity } from "../../log/directory/identity.ts";
import { type SnapshotMeta, snapshotFormatOf } from "../../log/snapshots/snapshot-file.ts";
import type { Clock } from "../../platform/clock.ts";

type StateMeta = Pick<
  SnapshotMeta,
  "format" | "revision" | "timeMs" | "wallAheadMs" | "keys" | "sessions" | "engineVersion" | "sharding"
>;

/**
 * Returns the snapshot header fields that describe the engine's state. The file format depends on the cluster's
 * engine version, which rises only when all members support it, so older releases can read the snapshot during
 * an upgrade.
 */
export function stateMetaOf(engine: Engine): StateMeta {
  return {
    format: snapshotFormatOf(engine.version),
    revision: engine.revision,
    timeMs: Math.max(0, engine.now),
    keys: engine.keyspaces.map((keyspace) => keyspace.records),
    sessions: engine.sessions.size,
    engineVersion: engine.version,
    ...(snapshotFormatOf(engine.version) >= 3 && { wallAheadMs: engine.wallAheadMs }),
    ...(engine.shard.isActive && {
      sharding: { ownership: engine.shard.ownership, locations: engine.shard.locations },
    }),
  };
}

/** Prepares an empty engine for the records of a snapshot with this header. */
export function beginState(engine: Engine, meta: SnapshotMeta): void {
  engine.beginLoading(meta.revision, meta.timeMs, meta.keys, meta.engineVersion, meta.wallAheadMs);
}

/**
 * Returns the snapshot header of a state that was replayed offline. Its creation time is that of the last entry
 * rather than now, because the cluster may have accepted writes since then.
 */
export function replayedMetaOf(
  clock: Clock,
  { clusterId, hashKey }: ClusterIdentity,
  engine: Engine,
  position: Pick<SnapshotMeta, "index" | "term" | "configuration">,
): SnapshotMeta {
  const state = stateMetaOf(engine);
  const writtenMs = writtenMsOf(state);
  return {
    ...state,
    clusterId,
    hashKey,
    ...position,
    createdWallMs: writtenMs > 0 ? Math.min(writtenMs, clock.wallMs()) : clock.wallMs(),
  };
}

/** Returns the wall time of the last entry, or 0 if there is none. */
export function writtenMsOf({
  timeMs,
  wallAheadMs = 0,
}: Pick<SnapshotMeta, "timeMs" | "wallAheadMs">): number {
  return timeMs > 0 ? timeMs + wallAheadMs : 0;
}
