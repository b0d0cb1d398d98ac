import type { KeyChange } from "../engine/state/history/change-reader.ts";

/** Keys of one database in the order of their bytes: from `from` up to, and without, `to`. Undefined: all behind `from`. */
export interface KeyRange {
  readonly db: number;
  readonly from: Buffer;
  readonly to: Buffer | undefined;
}

/**
 * Changes that belong together, in order: of one revision or of several, and each revision whole. Watches of the same range
 * get the same object, so what is made of it for one client can be kept for the others.
 */
export interface ChangeBatch {
  readonly changes: readonly KeyChange[];
  /** Bytes of all keys and values. */
  readonly bytes: number;
}

/** Why a watch has ended by itself. `next` is the first revision whose changes were not told. */
export type WatchEnd =
  /** The changes from `next` on are forgotten: read the keys anew, then watch from behind that reading. */
  | { readonly reason: "compacted"; readonly next: number; readonly oldest: number }
  /** This member has lost its leader, or stops. Another member goes on from `next`. */
  | { readonly reason: "cut-off"; readonly next: number }
  /** The history of the database cannot begin, for example since a member runs an older release. */
  | { readonly reason: "refused"; readonly next: number; readonly message: string };

export interface Watcher {
  /** The watch has begun: changes behind this revision will be told. Called once, before all changes. */
  begun(revision: number): void;
  /** Takes changes. Returns false if the client is behind: then `resume` must be called before more come. */
  changed(batch: ChangeBatch): boolean;
  /**
   * Called before `changed`. Returns true if the client has too much unread: the changes then stay in the history, and `resume` must
   * be called to get them.
   */
  postpones?(): boolean;
  ended(end: WatchEnd): void;
}

export interface Watch {
  /** All changes up to this revision were given to the watcher. */
  readonly upTo: number;
  /** The client has read what was sent. */
  resume(): void;
  /** Ends the watch. The watcher hears no more of it. */
  close(): void;
}

/** Tells clients of this member which keys change, from its own state. */
export interface Watches {
  /** Number of watches. */
  readonly size: number;
  /** Watches a range from a revision on, which may lie in the past or in the future; 0: from now on. */
  watch(range: KeyRange, fromRevision: number, watcher: Watcher): Watch;
}
