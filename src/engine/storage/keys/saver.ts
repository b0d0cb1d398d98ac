import { bytesOf, modifiedOf } from "../memory/record.ts";
import type { RecordStore } from "./record-store.ts";

/**
 * Copy-on-write hook of a snapshot in progress. It receives each record that the snapshot has not read yet,
 * just before the record changes.
 */
export interface RecordSaver {
  /** The snapshot's cursor: records with a smaller hash are already in the snapshot. */
  readonly from: number;
  /** The snapshot's revision. Records modified after it are not part of the snapshot. */
  readonly revision: number;
  /** Whether the snapshot is still reading from this buffer, which belongs to one large record. */
  hasLent(bytes: Buffer): boolean;
  /** Saves a record that is about to change. Returns true if it is read in place rather than copied. */
  save(handle: number): boolean;
}

/** A `RecordSaver` that also handles changes without a new revision, such as the imports of a merge. */
export interface Saver extends RecordSaver {
  /** Saves the records with this hash now, and ignores it from then on. For changes that assign no new revision. */
  finishHash(hash: number): void;
  /**
   * Saves this record now if the snapshot needs it, and skips its key from then on. Unlike `finishHash`, it is safe in
   * a transaction. The record must not have a buffer of its own (`Arena.isLarge`).
   */
  finishKey(handle: number): void;
}

/**
 * Saves a record that is about to change, if the snapshot needs it. Returns true if the snapshot reads
 * directly from the record's memory, so that the next version must be written elsewhere.
 */
export function saveForSnapshot(saver: RecordSaver, store: RecordStore, handle: number): boolean {
  return (
    saver.hasLent(bytesOf(store.arena, handle)) || (isUnsaved(saver, store, handle) && saver.save(handle))
  );
}

/** Whether a snapshot is reading a record, or has yet to read it. */
export function isNeededBy(saver: RecordSaver, store: RecordStore, handle: number): boolean {
  return saver.hasLent(bytesOf(store.arena, handle)) || isUnsaved(saver, store, handle);
}

/** Whether a record belongs to a snapshot whose cursor has not reached it. */
export function isUnsaved(saver: RecordSaver, { arena, finder }: RecordStore, handle: number): boolean {
  return modifiedOf(arena, handle) <= saver.revision && finder.hashOf(handle) >= saver.from;
}
