import { limits } from "../../base/limits.ts";
import type { Disk } from "../../platform/disk/disk.ts";
import type { EntryId } from "../../raft/types.ts";
import { entryKinds } from "../entry.ts";
import { withFile } from "../file-helpers.ts";
import { corruptionError } from "./read-entries.ts";
import { RecordView, recordHeaderBytes, VALID } from "./record.ts";
import { MORE, RecordCursor } from "./record-cursor.ts";
import { Segment } from "./segment.ts";
import { segmentHeaderBytes } from "./segment-header.ts";
import { Window } from "./window.ts";

/**
 * Returns the first entry of `segment` if startup can skip its records, otherwise undefined. It can if the
 * snapshot (up to `coveredIndex`) covers them all, and the first records of `segment` and `next` have the
 * same term and differ by as much in log index as in sequence number. All entries in between then have that
 * term.
 */
export async function firstEntryIfCovered(
  disk: Disk,
  segment: Segment,
  next: Segment,
  coveredIndex: number,
): Promise<EntryId | undefined> {
  const first = await readFirstEntry(disk, segment);
  if (first === undefined) return undefined;
  const nextIndex = first.index + next.firstSequence - segment.firstSequence;
  if (nextIndex > coveredIndex + 1) return undefined;
  const after = await readFirstEntry(disk, next);
  return after?.term === first.term && after.index === nextIndex ? first : undefined;
}

/** Returns undefined unless the first record has a valid header and is an entry. */
function readFirstEntry(disk: Disk, segment: Segment): Promise<EntryId | undefined> {
  return withFile(disk, segment.path, { mode: "read" }, async (file) => {
    const [bytes, view] = [Buffer.alloc(recordHeaderBytes), new RecordView()];
    await file.read(bytes, 0, bytes.length, segmentHeaderBytes);
    const isValid = view.readHeader(bytes, 0, segment.header.salt) === VALID;
    const isEntry = isValid && view.sequence === segment.firstSequence && view.kind !== entryKinds.base;
    return isEntry ? { term: view.term, index: view.index } : undefined;
  });
}

/**
 * Reads the record headers of a segment that startup has skipped, and builds its sparse index. Throws
 * KvorumError if one is corrupt. Startup assumed consecutive entries of one term, starting with `first`.
 * Returns the sequence number of the last record that differs from that, or 0 if none does. One can only
 * differ if a snapshot was installed in the middle of the segment.
 */
export function indexSegment(disk: Disk, segment: Segment, first: EntryId): Promise<number> {
  const { path, header, firstSequence } = segment;
  return withFile(disk, path, { mode: "read" }, async (file) => {
    const window = new Window(file, Math.min(limits.logReadBytes, header.fileBytes));
    const cursor = new RecordCursor(window, header, segmentHeaderBytes, firstSequence);
    const indexed = new Segment(path, header);
    let unexpected = 0;
    while (cursor.sequence <= segment.lastSequence) {
      const found = cursor.inspect(false);
      if (found === MORE && (await cursor.load())) continue;
      if (found !== VALID) throw corruptionError(segment, cursor);
      const { kind, term, index, sequence, bytes } = cursor.view;
      if (kind === entryKinds.base || term !== first.term || index - first.index !== sequence - firstSequence)
        unexpected = sequence;
      indexed.add(bytes);
      cursor.advance();
    }
    segment.adoptIndex(indexed);
    return unexpected;
  });
}
