import type { Int64 } from "../../base/int64.ts";
import { limits } from "../../base/limits.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { ClientContext, LocalHandler } from "../context.ts";
import { unlessDiskHangs } from "../hung-disk.ts";
import { isNotCurrent, takeBackup } from "../take-backup.ts";
import { notAnInteger, syntaxError } from "./parsing.ts";

/** BACKUP: `kvorum backup` reads a snapshot in chunks over the client port. */
export const backupHandlers: Readonly<Record<string, LocalHandler>> = {
  "backup|begin": begin,
  "backup|read": read,
  "backup|end": end,
};

const noDisk = "ERR there is nothing to back up: the node was started with --memory";
const noSuchBackup =
  "ERR no such backup on this connection: it has ended, or nothing was read from it for a minute";

/**
 * BACKUP BEGIN [STALE]: takes a snapshot and returns its ID, its size and the index of its last entry. Only
 * this client waits. Without STALE, the node first confirms that its data is current.
 */
function begin(connection: ClientContext, args: Arguments): void {
  const { out, server } = connection;
  const allowsStale = args.count === 3 && args.is(2, "stale");
  if (args.count > 2 && !allowsStale) {
    out.error(syntaxError);
    return;
  }
  const { persistence } = server.replica;
  const refusal = persistence === undefined ? noDisk : server.backups.refusal(connection);
  if (persistence === undefined || refusal !== "") {
    out.error(refusal);
    return;
  }
  let id = 0;
  let bytes = 0;
  let index = 0;
  const take = () => takeBackup(server.replica, allowsStale);
  const work = server.backups.begin(connection, take).then((backup) => {
    id = backup.id;
    ({ bytes, index } = backup.snapshot);
  });
  connection.late.when(unlessDiskHangs(server, work), (failure) => {
    if (failure !== undefined) {
      out.error(`${isNotCurrent(failure) ? "CLUSTERDOWN" : "ERR"} ${failure.message}`);
      return;
    }
    out.map(3);
    out.bulkText("id");
    out.integer(id);
    out.bulkText("bytes");
    out.integer(bytes);
    out.bulkText("index");
    out.integer(index);
  });
}

/** BACKUP READ id offset length */
function read(connection: ClientContext, args: Arguments): void {
  const { out, server } = connection;
  const [id, offset, length] = [2, 3, 4].map((i) => args.integer(i));
  const problem = readProblem(id, offset, length);
  const backup = problem === "" ? server.backups.find(connection, Number(id)) : undefined;
  if (backup === undefined) {
    out.error(problem || noSuchBackup);
    return;
  }
  let bytes: Buffer = noBytes;
  const work = server.backups.read(connection, backup, Number(offset), Number(length)).then((read) => {
    bytes = read;
  });
  connection.late.when(unlessDiskHangs(server, work), (failure) => {
    if (failure === undefined) out.bulk(bytes, 0, bytes.length);
    else {
      // The read may still be running, so no further one may use its buffer.
      server.backups.end(connection);
      out.error(`ERR ${failure.message}`);
    }
  });
}

function readProblem(...[id, offset, length]: readonly (Int64 | undefined)[]): string {
  if (id === undefined || offset === undefined || length === undefined) return notAnInteger;
  if (offset < 0 || offset > Number.MAX_SAFE_INTEGER) return "ERR offset is out of range";
  if (length < 1 || length > limits.backupReadBytesMax)
    return `ERR length is out of range, must be between 1 and ${limits.backupReadBytesMax}`;
  return "";
}

function end(connection: ClientContext, args: Arguments): void {
  const { out, server } = connection;
  if (server.backups.find(connection, Number(args.integer(2))) === undefined) {
    out.error(noSuchBackup);
    return;
  }
  server.backups.end(connection);
  out.ok();
}

const noBytes: Buffer = Buffer.alloc(0);
