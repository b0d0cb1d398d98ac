import type { Changes } from "../../state/changes.ts";
import type { History } from "../../state/history/history.ts";
import type { Leases } from "../../state/leases.ts";
import type { Waiters } from "../../state/waiters/waiters.ts";
import type { PagePool } from "../memory/pages.ts";
import type { Accesses } from "./accesses.ts";
import type { SegmentPool } from "./index-table.ts";

/** Parts that all keyspaces of an engine share. */
export interface Shared {
  readonly pages: PagePool;
  readonly segments: SegmentPool;
  /** The cluster's hash key: the same on all members, so that a SCAN cursor is good on each of them. */
  readonly hashKey: readonly [number, number];
  readonly context: ApplyContext;
  readonly changes: Changes;
  readonly accesses: Accesses;
  readonly history: History;
  readonly leases: Leases;
  readonly waiters: Waiters;
}

/**
 * The time and the revision at which the engine runs a command, shared by all its keyspaces. They are not passed as
 * arguments, since V8 allocates heap memory for each such number.
 */
export interface ApplyContext {
  /** Cluster time of the last entry, in ms since 1970. Keys with a deadline up to it have expired. */
  now: number;
  /** Time as a read estimates it, at or after `now`. Whether a key with a deadline between the two has expired is open. */
  estimate: number;
  /** Set when a read meets a key whose deadline lies between `now` and `estimate`. */
  metOverdue: boolean;
  /** Wall time minus cluster time, in ms: deadline.ts. */
  wallAheadMs: number;
  /**
   * Nothing that has a deadline ends before this cluster time. Each new deadline brings it forward (`endsAt`), and the engine looks
   * for the next one only when this time has come: it is asked for each entry and each read.
   */
  quietUntil: number;
  /** The revision that a write takes if it changes anything. */
  revision: number;
  /** Memory is nearly used up: gaps between records are closed sooner. */
  isTight: boolean;
  /** Whether a transaction runs. Records that it replaces or removes then stay in memory, so that it can be undone. */
  isUndoable: boolean;
}

/** Notes that a key, a field, a lease, a session or a long argument ends at this cluster time. */
export function endsAt(context: ApplyContext, timeMs: number): void {
  if (timeMs < context.quietUntil) context.quietUntil = timeMs;
}

/** Receives records just before they change, while an image is taken: image.ts. */
export interface Saver {
  /** Records with a smaller hash are in the image already. */
  readonly from: number;
  /** Records with a later modified revision do not belong to the image. */
  readonly revision: number;
  /** Whether the image still reads from this buffer, which belongs to one large record. */
  hasLent(bytes: Buffer): boolean;
  /** Saves a record that is about to change. If the result is true, the image reads from its place: write elsewhere. */
  save(handle: number): boolean;
}

/** The fields of a record beside its key and its value. */
export interface RecordFacts {
  /** The deadline in the form of deadline.ts; 0: none. */
  deadline: number;
  created: number;
  modified: number;
  version: number;
  /** What the value is, as `flagsOf` in ../memory/record.ts returns it. */
  flags: number;
}
