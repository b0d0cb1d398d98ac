import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { Disk } from "../../platform/disk/disk.ts";
import type { Entry } from "../../raft/types.ts";
import { describeFault } from "../fault.ts";
import { withFile } from "../file-helpers.ts";
import { VALID } from "./record.ts";
import { MORE, RecordCursor } from "./record-cursor.ts";
import type { Segment } from "./segment.ts";
import { Window } from "./window.ts";

/**
 * Reads the records with sequence numbers `from` to `to` from a segment, up to a total on-disk size of
 * `bytesMax` but at least one. Validates them as startup recovery does, and throws KvorumError if one is
 * corrupt.
 */
export function readEntries(
  disk: Disk,
  segment: Segment,
  from: number,
  to: number,
  bytesMax: number,
): Promise<Entry[]> {
  return withFile(disk, segment.path, { mode: "read" }, async (file) => {
    const mark = segment.markBefore(from);
    const chunkBytes = Math.min(
      limits.logReadBytes,
      limits.logMarkBytes + bytesMax,
      segment.header.fileBytes,
    );
    const recordCursor = new RecordCursor(
      new Window(file, chunkBytes, true),
      segment.header,
      mark.offset,
      mark.sequence,
    );
    const entries: Entry[] = [];
    let bytes = 0;
    while (recordCursor.sequence <= to) {
      const found = recordCursor.inspect(recordCursor.sequence >= from);
      if (found === MORE && (await recordCursor.load())) continue;
      if (found !== VALID) throw corruptionError(segment, recordCursor);
      if (recordCursor.sequence >= from) {
        bytes += recordCursor.view.bytes;
        if (entries.length > 0 && bytes > bytesMax) break;
        entries.push(entryOf(recordCursor));
      }
      recordCursor.advance();
    }
    return entries;
  });
}

function entryOf({ view, window, at }: RecordCursor): Entry {
  return { term: view.term, index: view.index, kind: view.kind, payload: view.payload(window.bytes, at) };
}

/** The error for the invalid record at a cursor. */
export function corruptionError(
  segment: Segment,
  { position: offset, sequence, index, view }: RecordCursor,
): KvorumError {
  const reason = view.reason === "" ? "it is not there any more" : view.reason;
  const fault = { file: segment.path, offset, sequence, index, reason, isForeign: false };
  return new KvorumError("ERR", `the log is corrupt: ${describeFault(fault)}`, { kind: view.faultKind });
}
