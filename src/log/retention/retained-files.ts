import { join } from "node:path";
import { limits } from "../../base/limits.ts";
import { readBatchTime } from "../../engine/executor/batch.ts";
import { type Disk, DiskError, type DiskFile } from "../../platform/disk/disk.ts";
import { entryKinds } from "../entry.ts";
import { withFile } from "../file-helpers.ts";
import { readSnapshotMeta, type SnapshotMeta } from "../snapshots/snapshot-file.ts";
import { RecordView, recordHeaderBytes, VALID } from "../wal/record.ts";
import { MORE, RecordCursor } from "../wal/record-cursor.ts";
import {
  decodeSegmentHeader,
  type SegmentHeader,
  segmentHeaderBytes,
  segmentHeaderFault,
  sequenceInName,
} from "../wal/segment-header.ts";
import { Window } from "../wal/window.ts";
import type { Base, RetainedFile } from "./plan.ts";

/** The subfolder of a data directory with the segments and snapshots that only point-in-time recovery needs. */
export const retainedFolder = "retained";

/** Whether a name is that of a segment or snapshot. Other files in the folder are left alone. */
export function isRetainedName(name: string): boolean {
  return /^[0-9a-f]{16}\.(?:log|snapshot)$/.test(name);
}

export function baseOf({ index, timeMs, wallAheadMs = 0, createdWallMs }: SnapshotMeta): Base {
  return { index, wallMs: timeMs > 0 ? timeMs + wallAheadMs : createdWallMs };
}

/** Reads the header of a retained file. Resolves with undefined if it is damaged or permanently unreadable. */
export async function describeFile(
  disk: Disk,
  folder: string,
  name: string,
): Promise<RetainedFile | undefined> {
  const path = join(folder, name);
  try {
    return await withFile(disk, path, { mode: "read" }, async (file): Promise<RetainedFile | undefined> => {
      const bytes = await file.size();
      if (sequenceInName(name) === undefined)
        return { kind: "snapshot", name, bytes, ...baseOf(await readSnapshotMeta(disk, path)) };
      const start = await readSegmentStart(file);
      return start?.fileBytes === bytes ? { kind: "segment", name, bytes, ...start } : undefined;
    });
  } catch (error) {
    if (error instanceof DiskError && error.isPassing) throw error;
    return undefined;
  }
}

/** Resolves with the time of the first command in a segment, or undefined if it has none. */
export function firstCommandMs(disk: Disk, path: string): Promise<number | undefined> {
  return withFile(disk, path, { mode: "read" }, async (file) => {
    const header = await readSegmentStart(file);
    if (header === undefined) return undefined;
    const window = new Window(file, Math.min(limits.logMarkBytes, header.fileBytes));
    const cursor = new RecordCursor(window, header, segmentHeaderBytes, header.firstSequence);
    for (;;) {
      const found = cursor.inspect();
      if (found === MORE && (await cursor.load())) continue;
      if (found !== VALID) return undefined;
      if (cursor.view.kind === entryKinds.commands)
        return readBatchTime(cursor.view.payload(window.bytes, cursor.at));
      cursor.advance();
    }
  });
}

/** Reads the header of a segment and the index of its first entry. Resolves with undefined if either is invalid. */
async function readSegmentStart(
  file: DiskFile,
): Promise<(SegmentHeader & { firstIndex: number }) | undefined> {
  const bytes = Buffer.alloc(segmentHeaderBytes + recordHeaderBytes);
  await file.read(bytes, 0, bytes.length, 0);
  if (segmentHeaderFault(bytes) !== undefined) return undefined;
  const header = decodeSegmentHeader(bytes);
  const record = new RecordView();
  if (record.readHeader(bytes, segmentHeaderBytes, header.salt) !== VALID) return undefined;
  return { ...header, firstIndex: record.kind === entryKinds.base ? record.index + 1 : record.index };
}
