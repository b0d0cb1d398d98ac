import { join } from "node:path";
import type { Disk, DiskFile } from "../../platform/disk/disk.ts";
import { LogDamage, type LogFault } from "../fault.ts";
import { isCode, withFile } from "../file-helpers.ts";
import { sectorBytes } from "./blank.ts";
import { Segment } from "./segment.ts";
import {
  decodeSegmentHeader,
  decodeSuccessor,
  type SegmentHeader,
  segmentHeaderBytes,
  segmentHeaderFault,
  segmentName,
  sequenceInName,
  successorOffset,
} from "./segment-header.ts";

/**
 * Reads the headers of all segments, oldest first, and verifies that they form a chain. Stops at the first
 * broken link. Example with three segments, whose random checksum seeds (salts) are a, b and c:
 *
 *     name       …01.log      …09.log      …11.log
 *     header     first 1      first 9      first 17       must match the (hexadecimal) file name
 *     salts      0 ◄─ a ◄───── a ◄─ b ◄──── b ◄─ c        must refer to the salt of the previous segment
 *     successor  9            17           none           must be absent in the last segment
 */
export class SegmentList {
  readonly segments: Segment[] = [];
  /** Total size of the segment files in bytes. */
  totalBytes = 0;
  /**
   * The error for the first missing or corrupt segment. Its `index` is unset, because no records have been
   * read yet.
   */
  broken: LogFault | undefined;

  readonly #disk: Disk;
  readonly #directory: string;
  #clusterId: Buffer | undefined;
  /** First sequence number of the next segment, as recorded in the segment read last; 0 if none. */
  #successor = 0;

  /**
   * Reads the segment headers. `clusterId` defaults to that of the first segment. Segments with file names up
   * to and including `afterName` are skipped.
   */
  static async read(
    disk: Disk,
    directory: string,
    clusterId: Buffer | undefined,
    afterName = "",
  ): Promise<SegmentList> {
    const segmentList = new SegmentList(disk, directory, clusterId);
    try {
      for (const name of await segmentList.#names())
        if (name > afterName) await segmentList.#readHeader(name);
      segmentList.#checkSuccessor();
    } catch (error) {
      if (!(error instanceof LogDamage)) throw error;
      segmentList.broken = error.fault;
    }
    return segmentList;
  }

  private constructor(disk: Disk, directory: string, clusterId: Buffer | undefined) {
    this.#disk = disk;
    this.#directory = directory;
    this.#clusterId = clusterId;
  }

  async #names(): Promise<string[]> {
    try {
      const names = await this.#disk.list(this.#directory);
      return names.filter((name) => sequenceInName(name) !== undefined).sort();
    } catch (error) {
      if (isCode(error, "ENOENT")) return [];
      throw error;
    }
  }

  #readHeader(name: string): Promise<void> {
    const path = join(this.#directory, name);
    return withFile(this.#disk, path, { mode: "read" }, async (file) => {
      const bytes = Buffer.alloc(segmentHeaderBytes);
      await file.read(bytes, 0, bytes.length, 0);
      const fault = segmentHeaderFault(bytes.subarray(0, sectorBytes));
      const sequence = sequenceInName(name)!;
      if (fault !== undefined)
        throw new LogDamage({ file: path, offset: 0, sequence, index: undefined, ...fault });
      const header = decodeSegmentHeader(bytes);
      this.#checkChain(path, header, sequence);
      await checkSize(file, header);
      this.totalBytes += header.fileBytes;
      this.segments.push(new Segment(path, header));
      this.#successor = decodeSuccessor(bytes, successorOffset, header.salt);
    });
  }

  #checkChain(path: string, header: SegmentHeader, sequence: number): void {
    const { clusterId, firstSequence, previousSalt } = header;
    this.#clusterId ??= clusterId;
    if (!clusterId.equals(this.#clusterId)) {
      const reason = `it belongs to another cluster, ${clusterId.toString("hex")}`;
      throw corruptionError(path, 0, sequence, reason, true);
    }
    if (firstSequence !== sequence) {
      const reason = `by its name it begins with record ${sequence}, by its header with ${firstSequence}`;
      throw corruptionError(path, 0, sequence, reason);
    }
    const before = this.segments.at(-1);
    if (before !== undefined && previousSalt !== before.header.salt) {
      const reason = `it does not follow ${before.path}: a segment is missing or belongs to another log`;
      throw corruptionError(path, 0, sequence, reason);
    }
  }

  #checkSuccessor(): void {
    const sequence = this.#successor;
    if (sequence === 0) return;
    const path = join(this.#directory, segmentName(sequence));
    const reason = `the segment is missing; it should follow ${this.segments.at(-1)!.path}`;
    throw corruptionError(path, 0, sequence, reason);
  }
}

async function checkSize(file: DiskFile, { fileBytes }: SegmentHeader): Promise<void> {
  const size = await file.size();
  if (size === fileBytes) return;
  const reason = `the file has ${size} bytes instead of ${fileBytes}`;
  throw corruptionError(file.path, Math.min(size, fileBytes), undefined, reason);
}

function corruptionError(
  file: string,
  offset: number,
  sequence: number | undefined,
  reason: string,
  isForeign = false,
): LogDamage {
  return new LogDamage({ file, offset, sequence, index: undefined, reason, isForeign });
}
