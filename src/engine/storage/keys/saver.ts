import { bytesOf, modifiedOf } from "../memory/record.ts";
import type { RecordStore } from "./record-store.ts";

/** The copy-on-write side of an image: it receives the records that it has not read yet, just before they change. */
export interface Saver {
  /** Records with a smaller hash are in the image already. */
  readonly from: number;
  /** Records modified after this revision do not belong to the image. */
  readonly revision: number;
  /** Whether the image still reads from this buffer, which belongs to one large record. */
  hasLent(bytes: Buffer): boolean;
  /** Saves a record that is about to change. Returns true if the image reads it in place instead of copying it. */
  save(handle: number): boolean;
}

/**
 * Saves a record that is about to change, if the image needs it. Returns true if the image reads from the record's memory, so
 * that the next version must be written elsewhere.
 */
export function saveForImage(saver: Saver, { arena, finder }: RecordStore, handle: number): boolean {
  if (saver.hasLent(bytesOf(arena, handle))) return true;
  if (modifiedOf(arena, handle) > saver.revision || finder.hashOf(handle) < saver.from) return false;
  return saver.save(handle);
}
