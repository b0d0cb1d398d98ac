import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import { writeTo } from "../log/calls.ts";
import type { DiskFile } from "../platform/disk/disk.ts";
import { type Reply, ReplyError } from "../protocol/reply.ts";
import type { RequestArgument } from "../protocol/request-encoder.ts";
import type { Line } from "./shell/line.ts";

/** Number of pieces that are requested ahead, so that the next ones arrive while one is written. */
const piecesAhead = 24;
/** A node that takes longer for one piece is taken for hanging. */
const pieceMsMax = 60_000;

export interface DownloadEvents {
  /** The node has taken its snapshot. */
  begun(): void;
  progress(doneBytes: number, totalBytes: number): void;
}

/** Has a node take a snapshot, and copies it into an empty file. Rejects with KvorumError. */
export async function download(
  line: Line,
  file: DiskFile,
  allowsStale: boolean,
  events: DownloadEvents,
): Promise<void> {
  const begun = fieldsOf(await ask(line, ["BACKUP", "BEGIN", ...(allowsStale ? ["STALE"] : [])], 0));
  const [id, bytes] = [begun.get("id"), begun.get("bytes")];
  if (id === undefined || bytes === undefined) throw unexpected(line);
  events.begun();
  const pieces: Promise<Reply>[] = [];
  let asked = 0;
  for (let written = 0; written < bytes; ) {
    for (; asked < bytes && pieces.length < piecesAhead; asked += limits.backupDownloadBytes) {
      const piece = ask(line, ["BACKUP", "READ", id, asked, limits.backupDownloadBytes], pieceMsMax);
      // A failure is thrown when this piece is awaited below.
      piece.catch(() => {});
      pieces.push(piece);
    }
    const piece = await pieces.shift();
    const due = Math.min(limits.backupDownloadBytes, bytes - written);
    if (!Buffer.isBuffer(piece) || piece.length !== due) throw unexpected(line);
    await writeTo(file, [piece], written);
    written += due;
    events.progress(written, bytes);
  }
  await ask(line, ["BACKUP", "END", id], pieceMsMax);
}

/** The reply to a command; an error reply rejects. */
async function ask(line: Line, args: readonly RequestArgument[], deadlineMs: number): Promise<Reply> {
  const reply = await line.call(args, deadlineMs).catch((error: Error) => {
    throw new KvorumError("ERR", error.message, { cause: error });
  });
  if (!(reply instanceof ReplyError)) return reply;
  const { message } = reply;
  throw new KvorumError("ERR", `${line.address} makes no backup: ${message.trim()}${adviceFor(message)}`);
}

function adviceFor(error: string): string {
  if (error.includes("unknown command")) return ": it is not kvorum, or an older release";
  if (error.startsWith("CLUSTERDOWN")) return ": use another member, or --stale to back up what this one has";
  return "";
}

function unexpected({ address }: Line): KvorumError {
  return new KvorumError("ERR", `${address} does not answer BACKUP as this kvorum expects it`);
}

/** The fields of a reply, whose values are numbers. */
function fieldsOf(reply: Reply): Map<string, number> {
  if (!(reply instanceof Map)) return new Map();
  return new Map(
    [...(reply as ReadonlyMap<Reply, Reply>)].map(([name, value]) => [String(name), Number(value)]),
  );
}
