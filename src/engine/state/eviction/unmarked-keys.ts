import type { Arena } from "../../storage/memory/arena.ts";
import { deadlineOf, flagsOf, modifiedOf } from "../../storage/memory/record.ts";
import { Span } from "../../storage/trees/item.ts";
import type { State } from "../state.ts";
import { RowKey, readNumber } from "../tables/row-key.ts";
import { Rows, tables } from "../tables/tables.ts";

/**
 * Records the current revision when the cluster upgrades to engine version 8 (the version of the rules for
 * applying log entries). From then on, etcd puts flag their keys as exempt from eviction. Older keys do not
 * show which API wrote them.
 */
export function recordEtcdFlagStart(state: State): void {
  // Earlier releases start the history with the first etcd request, so a database without one has no etcd keys.
  if (state.keyspaces[0]!.records === 0 || !state.history.isKept(0)) return;
  state.tables.set(tables.etcdMarks, new RowKey(), new RowKey().number(state.revision));
}

/** Returns the last revision at which an etcd put may have written a key of database 0 without the etcd flag; 0 if none. */
export function lastUnmarkedRevision(state: State): number {
  if (state.etcdDatabase !== 0) return 0;
  if (!state.rules.markedEtcdKeys) return state.history.isKept(0) ? Number.POSITIVE_INFINITY : 0;
  const rows = new Rows(state.tables);
  return rows.seek(tables.etcdMarks, noKey) ? readNumber(rows.readValue(new Span()), 0) : 0;
}

/**
 * Whether an etcd put at or before `revision` may have written the record: an unflagged string without a TTL.
 */
export function mayBeEtcdKey(arena: Arena, handle: number, revision: number): boolean {
  return (
    modifiedOf(arena, handle) <= revision && deadlineOf(arena, handle) === 0 && flagsOf(arena, handle) === 0
  );
}

const noKey: RowKey = new RowKey();
