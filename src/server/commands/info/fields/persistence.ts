import type { Persistence } from "../../../../replica/contract.ts";
import type { ServerContext } from "../../../context.ts";
import { lastSaveMs } from "../../persistence.ts";
import { type Field, wholeSeconds, zeros } from "./field.ts";

/**
 * Returns the Persistence section. Redis' rdb_* fields describe snapshots, and its aof_* fields the
 * write-ahead log. A snapshot compacts the log, so it also counts as a rewrite.
 */
export function persistenceFields(server: ServerContext): Field[] {
  const { replica } = server;
  const { persistence, availability } = replica;
  const isLoading = !availability.hasData || availability.isIndexing || server.access.early.lacksUsers;
  const {
    count: saves = 0,
    startedMs = 0,
    lastDurationMs = -1000,
    copiedBytes = 0,
  } = persistence?.saves ?? {};
  const lastSeconds = Math.floor(lastDurationMs / 1000);
  const currentSeconds = persistence?.isSaving
    ? Math.floor((server.clock.monotonicMs() - startedMs) / 1000)
    : -1;
  const status = (persistence?.lastSaveOk ?? true) ? "ok" : "err";
  const fields: Field[] = [
    ["loading", isLoading ? 1 : 0],
    ["async_loading", 0],
    ["rdb_changes_since_last_save", persistence?.entriesSinceSave ?? replica.store.revision],
    ["rdb_bgsave_in_progress", persistence?.isSaving ? 1 : 0],
    ["rdb_last_save_time", Math.floor(lastSaveMs(server) / 1000)],
    ["rdb_last_bgsave_status", status],
    ["rdb_last_bgsave_time_sec", lastSeconds],
    ["rdb_current_bgsave_time_sec", currentSeconds],
    ["rdb_saves", saves],
    ["rdb_last_cow_size", copiedBytes],
    // Expired keys are loaded too, and are then removed by log entries.
    ["rdb_last_load_keys_expired", 0],
    ["rdb_last_load_keys_loaded", persistence?.load.keys ?? 0],
    ["aof_enabled", persistence === undefined ? 0 : 1],
    ["aof_rewrite_in_progress", persistence?.isSaving ? 1 : 0],
    ["aof_rewrite_scheduled", 0],
    ["aof_last_rewrite_time_sec", lastSeconds],
    ["aof_current_rewrite_time_sec", currentSeconds],
    ["aof_last_bgrewrite_status", status],
    ["aof_rewrites", saves],
    ["aof_last_write_status", (persistence?.diskState ?? "ok") === "ok" ? "ok" : "err"],
    ["aof_last_cow_size", copiedBytes],
    ...zeros("module_fork_in_progress", "module_fork_last_cow_size"),
  ];
  if (persistence === undefined) return fields;
  fields.push(...logFields(persistence));
  fields.push(["fsync", persistence.fsync], ["disk_state", persistence.diskState]);
  fields.push(["log_retained_bytes", persistence.retainedBytes]);
  fields.push(["recoverable_from_time", Math.ceil(persistence.recoverableFromMs / 1000)]);
  const { scheduledBackups: backups, logArchive } = server.parts;
  if (backups !== undefined) {
    fields.push(["backup_last_time", Math.floor(backups.lastMs / 1000)]);
    fields.push(["backup_last_status", backups.isOk ? "ok" : "err"]);
  }
  if (logArchive !== undefined) {
    fields.push(["log_archive_status", logArchive.isOk ? "ok" : "err"]);
    fields.push(["log_archive_lag_seconds", Math.floor(logArchive.lagMs / 1000)]);
    fields.push(["log_archive_gaps", logArchive.gaps]);
  }
  if (isLoading) fields.push(...loadingFields(server, persistence));
  return fields;
}

/** Redis counts a sync as delayed after two seconds, which is about 2 ** 21 µs. */
const delayedPower = 21;

function logFields({ logBytes, files, logWriteTimes: times }: Persistence): Field[] {
  return [
    ["aof_current_size", logBytes],
    ["aof_base_size", files.snapshotBytes],
    ["aof_pending_rewrite", 0],
    ["aof_buffer_length", files.unwrittenBytes],
    ["aof_pending_bio_fsync", Number(files.awaitsSync)],
    ["aof_delayed_fsync", times === undefined ? 0 : times.count - times.countUpTo(delayedPower)],
  ];
}

/**
 * The loaded bytes and the remaining time are estimated from the progress of reading the files. Without an estimate, the time
 * is 1, because ioredis waits that many seconds before it sends INFO again.
 */
function loadingFields({ clock }: ServerContext, { load, loaded }: Persistence): Field[] {
  const elapsedMs = clock.monotonicMs() - load.startedMs;
  return [
    ["loading_start_time", wholeSeconds(clock.wallMs() - elapsedMs)],
    ["loading_total_bytes", load.totalBytes],
    ["loading_loaded_bytes", Math.round(load.totalBytes * loaded)],
    ["loading_loaded_perc", (loaded * 100).toFixed(2)],
    ["loading_eta_seconds", loaded > 0 && loaded < 1 ? wholeSeconds((elapsedMs * (1 - loaded)) / loaded) : 1],
  ];
}
