import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import { writeTo } from "../log/file-helpers.ts";
import type { DiskFile } from "../platform/disk/disk.ts";
import { type Reply, ReplyError } from "../protocol/reply.ts";
import type { RequestArgument } from "../protocol/request-encoder.ts";
import type { PhaseProgress } from "../remote/progress.ts";
import type { ServerConnection } from "../remote/server-connection.ts";

/** The number of chunks requested ahead, so that downloading overlaps with writing. */
const piecesAhead = 24;
/** The timeout for one chunk. A node that takes longer is assumed to be hung. */
const pieceMsMax = 60_000;

/** Asks a node to take a snapshot and downloads it into the empty `file`. Rejects with `KvorumError`. */
export async function download(
  line: ServerConnection,
  file: DiskFile,
  allowsStale: boolean,
  progress: PhaseProgress,
): Promise<void> {
  const begun = fieldsOf(await ask(line, ["BACKUP", "BEGIN", ...(allowsStale ? ["STALE"] : [])], 0));
  const [id, bytes] = [begun.get("id"), begun.get("bytes")];
  if (id === undefined || bytes === undefined) throw unexpected(line);
  progress.update(0, bytes);
  const pieces: Promise<Reply>[] = [];
  let asked = 0;
  for (let written = 0; written < bytes;) {
    for (; asked < bytes && pieces.length < piecesAhead; asked += limits.backupDownloadBytes) {
      const piece = ask(line, ["BACKUP", "READ", id, asked, limits.backupDownloadBytes], pieceMsMax);
      // Avoid an unhandled rejection. The error is thrown when this chunk is awaited below.
      piece.catch(() => {});
      pieces.push(piece);
    }
    const piece = await pieces.shift();
    const due = Math.min(limits.backupDownloadBytes, bytes - written);
    if (!Buffer.isBuffer(piece) || piece.length !== due) throw unexpected(line);
    await writeTo(file, [piece], written);
    // V8 would free the chunks only after tens of MiB, for which the container of a full node has no room.
    if (piece.buffer.byteLength === due) (piece.buffer as ArrayBuffer).transfer(0);
    written += due;
    progress.update(written, bytes);
  }
  await ask(line, ["BACKUP", "END", id], pieceMsMax);
}

/** Sends a command and resolves with its reply. Rejects with `KvorumError` on an error reply. */
async function ask(
  line: ServerConnection,
  args: readonly RequestArgument[],
  deadlineMs: number,
): Promise<Reply> {
  const reply = await line.call(args, deadlineMs).catch((error: Error) => {
    throw new KvorumError("ERR", error.message, { cause: error });
  });
  if (!(reply instanceof ReplyError)) return reply;
  const { message } = reply;
  throw new KvorumError(
    "ERR",
    `${line.address} cannot create a backup: ${message.trim()}${adviceFor(message)}`,
  );
}

function adviceFor(error: string): string {
  if (error.includes("unknown command")) return ": it is not kvorum, or an older release";
  if (error.startsWith("CLUSTERDOWN")) return ": use another member, or --stale to back up what this one has";
  return "";
}

function unexpected({ address }: ServerConnection): KvorumError {
  return new KvorumError("ERR", `${address} sent an unexpected reply to BACKUP`);
}

/** Converts a map reply with numeric values to a `Map`. */
function fieldsOf(reply: Reply): Map<string, number> {
  if (!(reply instanceof Map)) return new Map();
  return new Map(
    [...(reply as ReadonlyMap<Reply, Reply>)].map(([name, value]) => [String(name), Number(value)]),
  );
}
