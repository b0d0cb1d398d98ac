import { basename, relative } from "node:path";
import type { Disk } from "../../platform/disk/disk.ts";
import type { LogFault } from "../fault.ts";
import { lostRecords, type ScannedLog, scanLog, type TornTail } from "../wal/scan.ts";
import type { Segment } from "../wal/segment.ts";
import type { FileReport } from "./check.ts";

/** Result of checking the WAL, with one report per segment file. */
export interface LogReport {
  readonly files: readonly FileReport[];
  /** Indexes of the first and last entry; 0 if the log is empty. */
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly lastTerm: number;
  /** The torn write at the end of the log, if any. */
  readonly torn: TornTail | undefined;
  readonly isDamaged: boolean;
  /** Error text if the log has lost all its records; see `lostRecords`. */
  readonly lost: string | undefined;
}

export interface CheckLogOptions {
  readonly disk: Disk;
  readonly directory: string;
  /** The cluster to which the log must belong; undefined if unknown. */
  readonly clusterId: Buffer | undefined;
  readonly onProgress?: ((doneBytes: number, totalBytes: number) => void) | undefined;
}

/** Checks every segment. After a corrupt one, the scan restarts at the next segment. */
export async function checkLog(options: CheckLogOptions): Promise<LogReport> {
  const files: FileReport[] = [];
  let log = await scanAfter(options, "", files);
  const isDamaged = log.fault !== undefined;
  const lost = isDamaged ? undefined : lostRecords(log);
  const { firstIndex, isEmpty } = log.runs;
  while (log.fault !== undefined) log = await scanAfter(options, basename(log.fault.file), files);
  const { lastIndex, lastTerm } = log.runs;
  return {
    files,
    firstIndex: isEmpty ? 0 : firstIndex,
    lastIndex,
    lastTerm,
    torn: log.torn,
    isDamaged,
    lost,
  };
}

/** The lowest and the highest index of a segment's entries. */
interface Range {
  from: number;
  to: number;
}

/**
 * Scans the segments after the one whose file name is `afterSegment` ("" for all segments). Adds a report for each
 * to `files`, up to and including the first corrupt one.
 */
async function scanAfter(
  options: CheckLogOptions,
  afterSegment: string,
  files: FileReport[],
): Promise<ScannedLog> {
  const ranges = new Map<string, Range>();
  const log = await scanLog({
    ...options,
    afterSegment,
    onRecord({ index }, _bytes, _at, { file }) {
      const range = ranges.get(file);
      if (range === undefined) ranges.set(file, { from: index, to: index });
      else extend(range, index);
      return undefined;
    },
  });
  for (const segment of log.segments) {
    if (log.fault !== undefined && segment.path >= log.fault.file) break;
    files.push(reportOf(options.directory, segment, ranges.get(segment.path), log.torn));
  }
  if (log.fault !== undefined) files.push(damageOf(options.directory, log.fault));
  return log;
}

function extend(range: Range, index: number): void {
  range.from = Math.min(range.from, index);
  range.to = Math.max(range.to, index);
}

function reportOf(
  directory: string,
  { path, recordBytes }: Segment,
  range: Range | undefined,
  torn: TornTail | undefined,
): FileReport {
  const file = relative(directory, path);
  const text =
    range === undefined ? "no entries yet" : `entries ${range.from} to ${range.to}, ${recordBytes} bytes`;
  if (torn?.file !== path) return { file, state: "whole", text };
  const { offset, endOffset, index } = torn;
  const tail = `then an unfinished write of ${endOffset - offset} bytes`;
  return { file, state: "torn", text: `${text}, ${tail}`, offset, index };
}

function damageOf(directory: string, fault: LogFault): FileReport {
  const { file, offset, index, reason, isForeign } = fault;
  return {
    file: relative(directory, file),
    state: fault.kind === "newerRelease" ? "newer" : isForeign ? "foreign" : "corrupt",
    text: reason,
    offset,
    ...(index !== undefined && { index }),
  };
}
