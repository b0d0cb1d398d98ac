import { join } from "node:path";
import type { Disk } from "../../platform/disk/disk.ts";
import { listIfExists, syncFile, withFile, writeTo } from "../file-helpers.ts";
import { sectorBytes } from "./blank.ts";
import { walDirectory } from "./scan.ts";
import {
  decodeSegmentHeader,
  decodeSuccessor,
  segmentHeaderBytes,
  segmentHeaderFault,
  segmentName,
  sequenceInName,
  successorOffset,
} from "./segment-header.ts";

/** Describes a WAL whose last segment is truncated or missing. */
export interface TruncatedEnd {
  /** Error text with the file name and the problem. */
  readonly description: string;
  /**
   * Repairs or removes the last segment file; durable when this resolves. Absent if there is no segment, in
   * which case a new log must be created.
   */
  readonly repair?: () => Promise<void>;
}

/**
 * Detects a truncated or missing last segment without modifying any file. Other corruption is detected by
 * `scanLog`.
 */
export async function findTruncatedEnd(disk: Disk, directory: string): Promise<TruncatedEnd | undefined> {
  const folder = walDirectory(directory);
  const names = (await listIfExists(disk, folder))
    .filter((name) => sequenceInName(name) !== undefined)
    .sort();
  if (names.length === 0) return { description: `there is no segment in ${folder}` };
  const path = join(folder, names.at(-1)!);
  const bytes = Buffer.alloc(segmentHeaderBytes);
  const size = await withFile(disk, path, { mode: "read" }, async (file) => {
    await file.read(bytes, 0, bytes.length, 0);
    return file.size();
  });
  if (size < segmentHeaderBytes) {
    const repair = (): Promise<void> => disk.remove(path).then(() => disk.syncDirectory(folder));
    return { description: `${path} has only ${size} bytes`, repair };
  }
  if (segmentHeaderFault(bytes.subarray(0, sectorBytes)) !== undefined) return undefined;
  const { fileBytes, salt } = decodeSegmentHeader(bytes);
  const successor = decodeSuccessor(bytes, successorOffset, salt);
  if (size >= fileBytes && successor === 0) return undefined;
  const description =
    successor === 0
      ? `${path} has ${size} bytes instead of ${fileBytes}`
      : `${join(folder, segmentName(successor))} is missing`;
  return { description, repair: () => makeLast(disk, path, Math.max(size, fileBytes)) };
}

/**
 * Pads a segment with zeros, so that recovery discards a partial record as a torn write, and clears its link
 * to the next segment.
 */
function makeLast(disk: Disk, path: string, fileBytes: number): Promise<void> {
  return withFile(disk, path, { mode: "write" }, async (file) => {
    await file.truncate(fileBytes);
    await writeTo(file, [Buffer.alloc(sectorBytes)], successorOffset);
    await syncFile(file);
  });
}
