import { copyRange } from "../../../base/words.ts";
import { Span } from "../../storage/trees/item.ts";
import { readNumberAt, writeNumberAt } from "../tables/row-key.ts";

/**
 * One change of one key, as the journal and snapshots store it. The columns are byte offset, type (big endian)
 * and meaning:
 *
 *      0  u48  revision of the change
 *      6  u8   1 if the key does not exist after that revision, otherwise 0
 *      7  u16  length of the key
 *      9  u32  length of the previous version
 *     13  …    key, then the previous version (`KeyVersion.write`), which is empty if the change created the key
 *
 * The object is a reusable view, which points into the bytes that it has read.
 */
export class JournalEntry {
  revision = 0;
  isRemoval = false;
  readonly key: Span = new Span();
  readonly previous: Span = new Span();

  /** Reads the entry at offset `at`. */
  read(bytes: Buffer, view: DataView, at: number): this {
    const keyEnd = at + entryHeadBytes + view.getUint16(at + 7);
    this.revision = readNumberAt(view, at);
    this.isRemoval = bytes[at + removalOffset] !== 0;
    this.key.set(bytes, at + entryHeadBytes, keyEnd, view);
    this.previous.set(bytes, keyEnd, keyEnd + view.getUint32(at + 9), view);
    return this;
  }

  /** The size of the whole entry in bytes. */
  get length(): number {
    return entryHeadBytes + this.key.length + this.previous.length;
  }
}

export const entryHeadBytes = 13;
export const removalOffset = 6;

/** Writes an entry up to the end of its key, and returns the offset of its previous version. */
export function writeEntryHead(
  bytes: Buffer,
  view: DataView,
  at: number,
  revision: number,
  isRemoval: boolean,
  key: Span,
  previousBytes: number,
): number {
  writeEntryFields(view, at, revision, isRemoval, key.length, previousBytes);
  copyRange(key.bytes, key.view, key.from, key.to, bytes, view, at + entryHeadBytes);
  return at + entryHeadBytes + key.length;
}

/** Writes the first `entryHeadBytes` bytes of an entry. */
export function writeEntryFields(
  view: DataView,
  at: number,
  revision: number,
  isRemoval: boolean,
  keyBytes: number,
  previousBytes: number,
): void {
  writeNumberAt(view, at, revision);
  view.setUint8(at + removalOffset, isRemoval ? 1 : 0);
  view.setUint16(at + 7, keyBytes);
  view.setUint32(at + 9, previousBytes);
}
