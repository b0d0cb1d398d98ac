import { basename, join } from "node:path";
import type { LogFault } from "../fault.ts";
import { listIfExists } from "../file-helpers.ts";
import { retainedFolder } from "../retention/retained-files.ts";
import { type RecordVisitor, type ScanOptions, scanLog, type TornTail, walDirectory } from "../wal/scan.ts";
import type { SegmentHeader } from "../wal/segment-header.ts";

export interface StoredLog {
  /** The headers of the readable segments, by path. */
  readonly headers: ReadonlyMap<string, SegmentHeader>;
  readonly faults: readonly LogFault[];
  readonly torn: TornTail | undefined;
}

/**
 * Passes every valid record of a data directory to `visit`: those of the retained segments, then those of the WAL.
 * Unlike startup, it continues after a damaged or missing segment.
 */
export async function scanStoredLog(
  options: Pick<ScanOptions, "disk" | "directory" | "clusterId">,
  visit: RecordVisitor,
): Promise<StoredLog> {
  const wal = walDirectory(options.directory);
  const walNames = new Set(await listIfExists(options.disk, wal));
  const headers = new Map<string, SegmentHeader>();
  const faults = new Map<string, LogFault>();
  let torn: TornTail | undefined;
  for (const folder of [join(options.directory, retainedFolder), wal]) {
    // The last retained segment links to one in the WAL, and a crash may leave a segment in both folders.
    const isReadLater = (file: string): boolean => folder !== wal && walNames.has(basename(file));
    const onRecord: RecordVisitor = (record, bytes, at, place) =>
      isReadLater(place.file) ? undefined : visit(record, bytes, at, place);
    for (let afterSegment = ""; ;) {
      const log = await scanLog({ ...options, folder, afterSegment, onRecord });
      const { segments, fault } = log;
      for (const { path, header } of segments) headers.set(path, header);
      torn = log.torn;
      if (fault === undefined || isReadLater(fault.file)) break;
      if (!faults.has(fault.file)) faults.set(fault.file, fault);
      // A missing segment is reported at its successor, which may be intact.
      afterSegment = basename(segments.findLast(({ path }) => path <= fault.file)?.path ?? fault.file);
    }
  }
  return { headers, faults: [...faults.values()], torn };
}
