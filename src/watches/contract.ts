import type { KeyChange } from "../engine/state/history/change-reader.ts";

/**
 * A range of keys in one database, in byte order: `from` is inclusive and `to` exclusive. If `to` is
 * undefined, the range has no upper limit.
 */
export interface KeyRange {
  readonly db: number;
  readonly from: Buffer;
  readonly to: Buffer | undefined;
}

/**
 * The ordered changes of one or more complete revisions. Watches of the same range receive the same object,
 * so its encoding can be cached and shared between clients.
 */
export interface ChangeBatch {
  readonly changes: readonly KeyChange[];
  /** Total size of the keys and values in `changes`. */
  readonly bytes: number;
  /**
   * Set if a watcher with `encodePart` receives a revision so large that it was read in parts. `count` is its
   * total number of changes, and `encoded` has each encoder's output for all of them. `changes` then holds
   * only the last part.
   */
  readonly parts?: { readonly count: number; readonly encoded: ReadonlyMap<PartEncoder, readonly Buffer[]> };
}

/** Converts some changes of a large revision to the bytes that a client receives. */
export type PartEncoder = (changes: readonly KeyChange[]) => readonly Buffer[];

/** Why the server ended a watch. `next` is the first revision whose changes were not delivered. */
export type WatchEnd =
  /**
   * Revision `next` has been compacted. The client must read the keys again and watch from the revision after
   * that read.
   */
  | { readonly reason: "compacted"; readonly next: number; readonly oldest: number }
  /**
   * This member has lost its leader or is shutting down. The client can resume from `next` on another member.
   */
  | { readonly reason: "cut-off"; readonly next: number }
  /** The database's change history cannot be enabled, for example because the cluster has shards. */
  | { readonly reason: "refused"; readonly next: number; readonly message: string };

export interface Watcher {
  /** Called once when the watch starts, before any changes. `revision` is the store's current revision. */
  begun(revision: number): void;
  /**
   * Receives a batch of changes. Return false to apply backpressure; no more are delivered until `resume` is
   * called.
   */
  changed(batch: ChangeBatch): boolean;
  /**
   * Called before `changed`. Return true if the client has too much unread data. The changes then stay in the
   * history until `resume` is called.
   */
  postpones?(): boolean;
  /**
   * Lets the watcher's encoding of a large revision be spread over several event loop iterations. Watchers
   * with the same function share its results, which they receive in `ChangeBatch.parts`.
   */
  readonly encodePart?: PartEncoder | undefined;
  /** Whether the watcher does not use previous values, so that it can continue if they have been compacted. */
  readonly ignoresPrevious?: boolean | undefined;
  ended(end: WatchEnd): void;
}

export interface Watch {
  /** The revision up to which all changes have been delivered to the watcher. */
  readonly upTo: number;
  /** Resumes delivery after backpressure, once the client has read what was sent. */
  resume(): void;
  /** Cancels the watch. The watcher receives no further calls. */
  close(): void;
}

/** Serves watches on key ranges from this member's local state. */
export interface Watches {
  /** Number of open watches. */
  readonly size: number;
  /**
   * Watches a range starting at `fromRevision`, which may be in the past or the future. 0 means from now on.
   */
  watch(range: KeyRange, fromRevision: number, watcher: Watcher): Watch;
}
