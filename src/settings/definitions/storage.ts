import { limits } from "../../base/limits.ts";
import type { Definition } from "../definition.ts";
import * as types from "../types.ts";

/** Settings for the data directory, durability and backups. */
export class StorageSettings {
  readonly data: Definition<string> = {
    name: "data",
    type: types.directory,
    default: "",
    scope: "start",
    perMember: "directory",
    help: "directory for the log and snapshots; empty: ./kvorum-data/ID",
  };
  readonly memory: Definition<boolean> = {
    name: "memory",
    type: types.boolean,
    default: "false",
    scope: "start",
    help: "keep all data in memory only; it is lost when the node stops",
  };
  readonly databases: Definition<number> = {
    name: "databases",
    isHidden: false,
    type: types.integer(1, limits.databasesMax),
    cap: limits.databasesMax,
    default: String(limits.databases),
    scope: "start",
    help: `number of databases, at most ${limits.databasesMax}; the cluster keeps the highest number that a member has been started with`,
  };
  readonly fsync: Definition<"always" | "interval"> = {
    name: "fsync",
    isHidden: true,
    type: types.oneOf(["always", "interval"], { everysec: "interval", no: "interval" }),
    default: "always",
    scope: "node",
    aliases: ["appendfsync"],
    help: "when a write is synced to disk; always: before the reply; interval: within a second (single voter only)",
  };
  readonly snapshotLogBytes: Definition<number> = {
    name: "snapshot-log-size",
    type: types.bytes,
    default: "64mb",
    scope: "start",
    help: "take a snapshot when the log is larger than both this and the data; 0: only on request",
  };
  readonly logRetentionMs: Definition<number> = {
    name: "log-retention",
    type: types.seconds(0, 31_536_000),
    default: "3600",
    scope: "start",
    help: "keep the log and snapshots for point-in-time recovery this far back; 0: disabled, and retained files are deleted",
  };
  readonly logRetentionBytes: Definition<number> = {
    name: "log-retention-size",
    type: types.bytes,
    default: "0",
    scope: "start",
    help: "size limit of the files kept for log-retention, for each shard; 0: derived from the free disk space",
  };
  readonly backupDirectory: Definition<string> = {
    name: "backup-dir",
    type: types.directoryOrBucket,
    default: "",
    scope: "start",
    help: "write scheduled backups to this directory, preferably on another disk, or to s3://BUCKET/FOLDER; empty: disabled",
  };
  readonly backupIntervalMs: Definition<number> = {
    name: "backup-interval",
    type: types.seconds(1, 31_536_000),
    default: "86400",
    scope: "start",
    help: "time between scheduled backups",
  };
  readonly backupLogIntervalMs: Definition<number> = {
    name: "backup-log-interval",
    type: types.seconds(0, 86_400),
    default: "0",
    scope: "start",
    help: "archive the committed log to backup-dir at this interval, for point-in-time recovery; 0: disabled",
  };
  readonly backupsKept: Definition<number> = {
    name: "backup-keep",
    type: types.integer(1, 10_000),
    default: "7",
    scope: "start",
    help: "number of this node's backups to keep; older ones are deleted",
  };
}
