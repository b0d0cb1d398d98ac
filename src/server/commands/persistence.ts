import type { Arguments } from "../../protocol/arguments.ts";
import type { ClientContext, LocalHandler } from "../context.ts";
import { unlessDiskHangs } from "../hung-disk.ts";
import { syntaxError } from "./parsing.ts";

/** SAVE, BGSAVE, BGREWRITEAOF and LASTSAVE: Redis' commands for snapshots. */
export const persistenceHandlers: Readonly<Record<string, LocalHandler>> = {
  lastsave,
  save,
  bgsave,
  bgrewriteaof,
};

const noDisk = "ERR there is no disk to save to: the node was started with --memory";

/**
 * LASTSAVE: returns the Unix time of the last snapshot or, as in Redis, the startup time if there is none.
 */
function lastsave({ out, server }: ClientContext): void {
  out.integer(Math.floor(lastSaveMs(server) / 1000));
}

export function lastSaveMs({ replica, stats }: ClientContext["server"]): number {
  return replica.persistence?.lastSaveMs || stats.startedWallMs;
}

/** SAVE: replies when the snapshot is complete. Only this client waits. */
function save(connection: ClientContext): void {
  const { out, server } = connection;
  const { persistence } = server.replica;
  if (persistence === undefined) {
    out.error(noDisk);
  } else if (persistence.isSaving) {
    out.error("ERR Background save already in progress");
  } else {
    connection.late.when(unlessDiskHangs(server, persistence.save(true)), (failure) => {
      if (failure === undefined) out.ok();
      else out.error(`ERR ${failure.message}`);
    });
  }
}

/** BGSAVE [SCHEDULE | CANCEL]: SCHEDULE has no effect, since a snapshot can always start immediately. */
function bgsave({ out, server }: ClientContext, args: Arguments): void {
  const { persistence } = server.replica;
  if (args.count === 2 && args.is(1, "cancel")) {
    if (persistence?.isSaving) {
      void persistence.abortSave("a client sent BGSAVE CANCEL");
      out.simple("Background saving cancelled");
    } else out.error("ERR Background saving is currently not in progress or scheduled");
  } else if (args.count > 2 || (args.count === 2 && !args.is(1, "schedule"))) {
    out.error(syntaxError);
  } else if (persistence === undefined) {
    out.error(noDisk);
  } else if (persistence.isSaving) {
    out.error("ERR Background save already in progress");
  } else {
    // A failure is logged, and INFO shows it.
    persistence.save(false).catch(() => {});
    out.simple("Background saving started");
  }
}

/** BGREWRITEAOF: starts a snapshot, or joins the one in progress. The log is compacted after each snapshot. */
function bgrewriteaof({ out, server }: ClientContext): void {
  const { persistence } = server.replica;
  // A failure is logged, and INFO shows it.
  persistence?.save(false).catch(() => {});
  if (persistence === undefined) out.error(noDisk);
  else out.simple("Background append only file rewriting started");
}
