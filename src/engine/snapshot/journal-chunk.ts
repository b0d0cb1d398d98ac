import { limits } from "../../base/limits.ts";
import { copyRange, viewOf } from "../../base/words.ts";
import { refuseChunk } from "../state/chunk-fault.ts";
import type { History } from "../state/history/history.ts";
import { entryHeadBytes, JournalEntry, writeEntryHead } from "../state/history/journal-entry.ts";
import type { JournalReader } from "../state/history/journal-reader.ts";
import { isVersion } from "../state/history/key-version.ts";
import type { Span } from "../storage/trees/item.ts";

/** The kind of a chunk with changes of one database: a byte with the database, then entries (journal-entry.ts). */
export const journalKind = 7;
const headBytes = 2;

/**
 * Yields the entries of a journal as chunks. All members cut them at the same entries, so their hashes can be
 * compared.
 */
export function* journalChunks(db: number, journal: JournalReader): Generator<Buffer, void> {
  for (let position = journal.head; position < journal.tail;) {
    const bytes = Buffer.allocUnsafeSlow(
      Math.max(limits.chunkBytes, headBytes + journal.at(position).length),
    );
    const view = viewOf(bytes);
    bytes[0] = journalKind;
    bytes[1] = db;
    let end = headBytes;
    for (; position < journal.tail; position++) {
      const { revision, isRemoval, key, previous, length } = journal.at(position);
      if (end + length > bytes.length) break;
      const at = writeEntryHead(bytes, view, end, revision, isRemoval, key, previous.length);
      copyRange(previous.bytes, previous.view, previous.from, previous.to, bytes, view, at);
      end += length;
    }
    yield bytes.subarray(0, end);
  }
}

/** Visits the entries of a chunk. Throws KvorumError if the chunk is damaged. */
export function readJournalChunk(chunk: Buffer, visit: (entry: JournalEntry) => void = () => {}): void {
  if (chunk.length < headBytes) refuseChunk(0, "changes of no database");
  const view = viewOf(chunk);
  const entry = new JournalEntry();
  for (let at = headBytes; at < chunk.length; at += entry.length) {
    if (at + entryHeadBytes > chunk.length || entry.read(chunk, view, at).previous.to > chunk.length)
      refuseChunk(at, "the chunk ends within a change");
    if (!isVersion(entry.previous)) refuseChunk(at, "a change with a damaged version");
    visit(entry);
  }
}

/** Appends the entries of a chunk to the history. Throws KvorumError if the chunk is damaged. */
export function loadJournalChunk(history: History, chunk: Buffer): void {
  readJournalChunk(chunk, ({ revision, isRemoval, key, previous }) =>
    loadChange(history, chunk[1]!, revision, isRemoval, key, previous),
  );
}

/** Appends a change from a snapshot, unless it is compacted. Throws KvorumError if it is out of order. */
export function loadChange(
  history: History,
  db: number,
  revision: number,
  isRemoval: boolean,
  key: Span,
  previous: Span,
): void {
  if (!history.isKept(db) || revision < history.firstKnown(db)) return;
  const changes = history.of(db);
  const { journal } = changes;
  if (journal.tail > journal.head && journal.at(journal.tail - 1).revision > revision)
    refuseChunk(0, "changes that are not in revision order");
  const { bytes, view, from } = changes.append(revision, isRemoval, key, previous.length);
  copyRange(previous.bytes, previous.view, previous.from, previous.to, bytes, view, from);
}
