import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { withFile } from "../../log/file-helpers.ts";
import { systemDisk } from "../../platform/disk/disk-system.ts";
import { isStagingName } from "../../protocol/staging-name.ts";
import type { FileSink } from "../../rdb/file.ts";
import { RdbReader } from "../../rdb/read-file.ts";

/** The number of bytes per file read. */
const readBytes = 262_144; // 256 KiB

/**
 * Streams an RDB file into `sink`. Awaits `onPiece` after each chunk, which lets the caller apply
 * backpressure. Resolves with the length of the RDB data; other data may follow only if `isPreamble` is set.
 * Rejects with `KvorumError` if the file is corrupt.
 */
export function readRdb(
  path: string,
  sink: FileSink,
  onPiece: (done: number, total: number) => Promise<void>,
  isPreamble: boolean = false,
): Promise<number> {
  const inFile = (read: () => void): void => {
    try {
      read();
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
      const advice = path.endsWith(".kvorum") ? "; for a kvorum backup, use kvorum restore" : "";
      throw new KvorumError("ERR", `${path}: ${error.message}${advice}`, { cause: error });
    }
  };
  return withFile(systemDisk, path, { mode: "read" }, async (input) => {
    const size = await input.size();
    // The commands of an AOF may complete and rename a staging key of its preamble.
    const reader = new RdbReader(
      sink,
      limits.stringBytesMax,
      isPreamble,
      isPreamble ? undefined : isStagingName,
    );
    const piece = Buffer.alloc(readBytes);
    for (let at = 0; at < size && !(isPreamble && reader.isDone);) {
      const count = await input.read(piece, 0, readBytes, at);
      if (count === 0) break;
      inFile(() => reader.add(piece.subarray(0, count)));
      at += count;
      await onPiece(at, size);
    }
    inFile(() => reader.end());
    return reader.position;
  });
}
