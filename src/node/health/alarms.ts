import { type Alarm, notJoinedAlarm, refusalAlarm, shutdownAlarm, summaries } from "../../base/health.ts";
import { fullnessOf } from "../../base/memory/database-usage.ts";
import { noEviction } from "../../engine/state/eviction/policy.ts";
import { introducedIn, rulesAt } from "../../engine/version.ts";
import type { PeerNetwork } from "../../peers/network.ts";
import { corrupt, loading } from "../../replica/errors.ts";
import { stallTexts } from "../../server/cluster/readiness.ts";
import type { ServerContext } from "../../server/context.ts";
import { isFull, nearlyFullShare } from "../../server/memory/assess.ts";
import type { DatabaseMemory } from "../../server/memory/budget.ts";

/** How long the memory alarm stays active after the last write that was refused with OOM. */
const oomAlarmMs = 60_000;
/**
 * How long the warning stays active after corrupt data was replaced with a snapshot. The repair itself is
 * often too brief to notice.
 */
const repairAlarmMs = 600_000;
const containerAdvice =
  "maxmemory has its default value: raise the memory limit of the members' containers, set maxmemory, or delete keys.";
const fullnessDetails = {
  full: "Writes that add data are refused.",
  "almost full":
    "Keys that cannot be evicted take more than 90 % of the limit. Writes will be refused at 100 %.",
};

/**
 * Determines this node's active alarms. To add one to `kvorum status` and the dashboard, add it to `current`.
 */
export class LocalAlarms {
  readonly #server: ServerContext;
  readonly #network: PeerNetwork | undefined;
  #oomErrors = 0;
  #lastOomMs = Number.NEGATIVE_INFINITY;

  constructor(server: ServerContext, network?: PeerNetwork) {
    this.#server = server;
    this.#network = network;
  }

  /**
   * Returns the active alarms. Call this regularly, because it also records the time of the last OOM error.
   */
  current(): Alarm[] {
    const server = this.#server;
    return [
      server.shutdown.hasBegun ? shutdownAlarm : undefined,
      stateAlarm(server),
      unavailabilityAlarm(server),
      stallAlarm(server),
      indexAlarm(server),
      lostEntriesAlarm(server),
      shardAlarm(server),
      voterAlarm(server),
      ...replicaAlarms(server),
      ...differenceAlarms(server),
      backupAlarm(server),
      archiveAlarm(server),
      pruneAlarm(server),
      retentionAlarm(server),
      backupWindowAlarm(server),
      snapshotAlarm(server),
      this.#memoryAlarm(),
      ...databaseAlarms(server),
      databaseLimitsAlarm(server),
      clientsAlarm(server),
      sessionAlarm(server),
      leaseAlarm(server),
      etcdDatabaseAlarm(server),
      etcdQuotaAlarm(server),
      clientCertificateAlarm(server),
      previousSecretAlarm(this.#network?.needingPreviousSecret()),
    ].filter((alarm) => alarm !== undefined);
  }

  /**
   * Returns the memory alarm, if any. A full cache raises none as long as eviction frees memory for writes.
   */
  #memoryAlarm(): Alarm | undefined {
    const { settings, budget, evictor, stats, clock } = this.#server;
    const oomErrors = (stats.errors.get("OOM") ?? 0) - stats.databaseLimitErrors;
    if (oomErrors > this.#oomErrors) this.#lastOomMs = clock.monotonicMs();
    this.#oomErrors = oomErrors;
    const { maxmemoryBytes, maxmemoryPolicy } = settings;
    if (maxmemoryBytes === 0) return undefined;
    const { isNearlyFull } = budget.assess();
    const advice = settings.hasDefaultLimit
      ? containerAdvice
      : "Raise maxmemory on all members, or delete keys.";
    // A lease grant gets OOM before memory is full.
    const explainsOom = (isNearlyFull && !budget.hasTooManyLeases) || isFull(budget.reclaim().level);
    if (clock.monotonicMs() - this.#lastOomMs < oomAlarmMs && explainsOom) {
      const detail = `Writes were refused with OOM in the last minute (maxmemory-policy ${maxmemoryPolicy}). ${advice}`;
      return { severity: "critical", summary: "memory is full", detail };
    }
    if (!isNearlyFull || evictor.canEvict) return undefined;
    const detail = `Less than 10 % of maxmemory is free and no key can be evicted, so writes will be refused at the limit. ${advice}`;
    return { severity: "warning", summary: "memory is almost full", detail };
  }
}

function databaseAlarms({ budget, replica, settings }: ServerContext): Alarm[] {
  // `etcdQuotaAlarm` covers the quota of a reserved etcd database.
  const hasQuota = ({ db, limitBytes }: DatabaseMemory): boolean =>
    db !== 0 && db === replica.store.etcdDatabase && limitBytes === settings.etcdQuotaBytes;
  const databases = budget.databases().filter((one) => !hasQuota(one));
  return Object.entries(fullnessDetails).flatMap(([fullness, detail]) => {
    const dbs = databases.filter((one) => fullnessOf(one) === fullness).map(({ db }) => db);
    if (dbs.length === 0) return [];
    return {
      severity: "warning",
      summary: `${dbs.length === 1 ? `database ${dbs[0]} is` : `databases ${dbs.join(", ")} are`} ${fullness}`,
      detail: `${detail} Raise the limit in maxmemory-databases, or delete keys.`,
    };
  });
}

/** Warns of each part of `maxmemory-databases` that cannot take effect. */
function databaseLimitsAlarm({ replica, settings }: ServerContext): Alarm | undefined {
  const { maxmemoryDatabases, maxmemoryBytes, hasDefaultLimit } = settings;
  // The engine version and the etcd database are known only after the log has been applied.
  const isCurrent = replica.status === undefined || replica.availability.isCaughtUp;
  if (maxmemoryDatabases.length === 0 || !isCurrent) return undefined;
  const { store } = replica;
  const problems: string[] = [];
  if (!rulesAt(store.version).databaseLimits)
    problems.push(
      `It needs engine version ${introducedIn.databaseLimits}: members of 0.6.0 ignore it, and scripts are not limited. Upgrade all members, and remove engine-version-max.`,
    );
  for (const { db, limitBytes, policy } of maxmemoryDatabases) {
    const isReserved = db !== 0 && db === store.etcdDatabase;
    const countsTowardMaxmemory = maxmemoryBytes > 0 && (!isReserved || hasDefaultLimit);
    if (db >= store.settings.databases)
      problems.push(`Database ${db} does not exist: use a number below ${store.settings.databases}.`);
    if (isReserved && policy !== noEviction)
      problems.push(`Database ${db} is reserved for etcd clients and never evicts: use noeviction.`);
    if (countsTowardMaxmemory && limitBytes > maxmemoryBytes)
      problems.push(`The limit of database ${db} is above maxmemory: lower it, or raise maxmemory.`);
  }
  if (problems.length === 0) return undefined;
  const detail = problems.join(" ");
  return { severity: "warning", summary: "maxmemory-databases is not fully in effect", detail };
}

function clientsAlarm({ clients, clientsMax, stats }: ServerContext): Alarm | undefined {
  if (stats.rejectedClients === 0 || clients.size < clientsMax) return undefined;
  const detail = `It has ${clients.size} connections, which is its limit. See docs/operations/troubleshooting.md, "Clients are rejected".`;
  return { severity: "warning", summary: "new clients are rejected", detail };
}

function sessionAlarm({ replica }: ServerContext): Alarm | undefined {
  if (replica.store.admitsSession) return undefined;
  const detail =
    "New clients cannot open a session, so they cannot retry writes safely. Stop the client that leaks them; they expire on their own.";
  return { severity: "warning", summary: "too many sessions", detail };
}

function leaseAlarm({ replica, budget }: ServerContext): Alarm | undefined {
  if (replica.store.admitsLease && !budget.hasTooManyLeases) return undefined;
  const detail =
    "New leases, and locks that need one, are refused. Stop the client that leaks them, and revoke them or wait until they expire.";
  return { severity: "warning", summary: "too many leases", detail };
}

function etcdDatabaseAlarm({ etcdDatabase: { conflict } }: ServerContext): Alarm | undefined {
  if (conflict === undefined) return undefined;
  return { severity: "warning", summary: "etcd-database is not in effect", detail: conflict };
}

function etcdQuotaAlarm({ replica, settings, budget }: ServerContext): Alarm | undefined {
  if (replica.store.etcdDatabase === 0) return undefined;
  const isContainerFull = settings.hasDefaultLimit && budget.reclaim().isContainerFull;
  const advice = isContainerFull ? containerAdvice : "Raise etcd-quota, or delete keys.";
  if (budget.refusesEtcdPuts()) {
    const detail = `Puts and lease grants of etcd clients are refused. ${advice}`;
    return { severity: "critical", summary: "the etcd database is full", detail };
  }
  if (settings.etcdQuotaBytes === 0 || budget.etcdSize.usedBytes <= nearlyFullShare * settings.etcdQuotaBytes)
    return undefined;
  const detail = `Less than 10 % of etcd-quota is free. ${advice}`;
  return { severity: "warning", summary: "the etcd database is almost full", detail };
}

function stateAlarm({ replica, clock }: ServerContext): Alarm | undefined {
  const check = replica.persistence?.stateCheck;
  if (check === undefined) return undefined;
  if (check.alarm === "corrupt") {
    const detail =
      "Its data differs from the majority's. It does not serve until it has loaded a snapshot from the leader.";
    return { severity: "critical", summary: "data is corrupt", detail };
  }
  if (check.alarm === "mismatch") {
    const detail =
      'There is no majority to repair it from. See docs/operations/troubleshooting.md, "Members have different data".';
    return { severity: "critical", summary: summaries.mismatch, detail };
  }
  if (check.hashFailure !== undefined) {
    const detail = `It cannot hash its data (${check.hashFailure}), so corruption would not be detected. If this persists under a light write load, replace the member.`;
    return { severity: "warning", summary: "data is not being checked", detail };
  }
  if (clock.monotonicMs() - check.repairedMs >= repairAlarmMs) return undefined;
  const detail =
    "Its data differed from the majority's and was replaced with a snapshot. Test the machine's memory; if this recurs, report a bug.";
  return { severity: "warning", summary: "corrupt data was repaired", detail };
}

function unavailabilityAlarm({
  replica: { availability, unavailability },
  parts,
}: ServerContext): Alarm | undefined {
  if (unavailability === corrupt) return undefined;
  if (unavailability === loading && parts.clusterId() === "") return notJoinedAlarm;
  const error = availability.clientError;
  return error === undefined ? undefined : refusalAlarm(error);
}

function stallAlarm({ replica: { stall, availability } }: ServerContext): Alarm | undefined {
  if (stall === undefined || availability.writeError !== undefined) return undefined;
  const { reason, advice } = stallTexts[stall.cause];
  const detail = `The member cannot complete requests, and is not ready. ${advice}`;
  return { severity: "critical", summary: reason, detail };
}

function indexAlarm({ replica: { store, availability } }: ServerContext): Alarm | undefined {
  if (!store.indexes.isBuilding || !availability.hasData || availability.isIndexing) return undefined;
  if (store.indexes.isPaused) {
    const detail =
      "Its queries fail with OOM. Free memory, raise the limit, or drop the index. FT.INFO shows which one is paused.";
    return { severity: "warning", summary: "a search index does not fit in memory", detail };
  }
  const detail = "Its queries wait until it is complete. FT.INFO at this member shows the progress.";
  return { severity: "warning", summary: "building a search index", detail };
}

function lostEntriesAlarm({ replica }: ServerContext): Alarm | undefined {
  if (replica.status?.isMissingEntries !== true) return undefined;
  const detail =
    'It cannot be elected until a leader has sent them again. See docs/operations/troubleshooting.md, "A file is damaged".';
  return { severity: "warning", summary: "log entries are lost", detail };
}

/** Only leaders report other shards, so that one failure is not listed once for every member of the cluster. */
function shardAlarm({ replica, shards }: ServerContext): Alarm | undefined {
  if (!replica.store.shard.isSharded || !replica.leads) return undefined;
  const lost = shards?.directory.map.filter(({ isReachable }) => !isReachable) ?? [];
  if (lost.length === 0) return undefined;
  const numbers = lost.map(({ shard }) => shard).join(", ");
  const slots = lost.map(({ first, last }) => `${first}-${last}`).join(", ");
  return {
    severity: "critical",
    summary: lost.length === 1 ? `shard ${numbers} is unreachable` : `shards ${numbers} are unreachable`,
    detail: `No member answers for the slots ${slots}. Start those members, or check that their peer ports can be reached.`,
  };
}

function voterAlarm(server: ServerContext): Alarm | undefined {
  const shortages = server.shards?.controller.voterShortages() ?? [];
  if (shortages.length === 0) return undefined;
  const { shard, voters, intended } = shortages[0]!;
  const summary =
    shortages.length === 1
      ? `shard ${shard} has only ${voters} of ${intended} voters`
      : `shards ${shortages.map((one) => one.shard).join(", ")} have fewer than ${intended} voters`;
  const detail =
    "Fewer failures are tolerated than intended. Add a machine if necessary, and run kvorum shard rebalance. To accept fewer voters, add --voters.";
  return { severity: "warning", summary, detail };
}

function replicaAlarms({ shards }: ServerContext): Alarm[] {
  return (shards?.controller.partialReplicas() ?? []).map(({ machine, missing }) => {
    const numbers = missing.map(({ shard }) => shard).join(", ");
    const flags = missing.map(({ id, peer = "HOST:PORT" }) => `--id ${id} --replica-of ${peer}`);
    return {
      severity: "warning",
      summary: `${machine} has no replica of ${missing.length === 1 ? "shard" : "shards"} ${numbers}`,
      detail: `As a standby, it has only part of the keys. Start a node with ${flags.join(", and one with ")} and a port and directory of its own, or remove its replicas with kvorum member remove. See docs/operations/standby.md, "Shards".`,
    };
  });
}

function backupAlarm({ parts: { scheduledBackups } }: ServerContext): Alarm | undefined {
  if (scheduledBackups === undefined || scheduledBackups.isOk) return undefined;
  const { lastMs } = scheduledBackups;
  const last = lastMs > 0 ? ` The last successful one is from ${new Date(lastMs).toISOString()}.` : "";
  const detail = `The last scheduled backup failed or has not finished.${last} See the member's log for the reason.`;
  return { severity: "warning", summary: "backups are failing", detail };
}

function archiveAlarm({ parts: { logArchive } }: ServerContext): Alarm | undefined {
  if (logArchive === undefined || logArchive.isOk) return undefined;
  const minutes = Math.floor(logArchive.lagMs / 60_000);
  const lag = minutes > 0 ? `The archive lags by ${minutes} min. ` : "";
  const detail = `${lag}Writes continue, but the latest ones cannot be restored from backup-dir. See the member's log for the reason.`;
  return { severity: "warning", summary: "log archiving is failing", detail };
}

function pruneAlarm({ parts: { logArchive } }: ServerContext): Alarm | undefined {
  if (logArchive?.pruneError === undefined) return undefined;
  const detail =
    "The archive keeps growing. See the member's log for the reason. It retries when the next backup is deleted.";
  return { severity: "warning", summary: "the log archive cannot be pruned", detail };
}

function retentionAlarm({ replica }: ServerContext): Alarm | undefined {
  if (replica.persistence?.isRetentionShort !== true) return undefined;
  const detail =
    "Retained log files were deleted early. Free disk space, raise log-retention-size, or lower log-retention.";
  return { severity: "warning", summary: "the recovery window is shorter than log-retention", detail };
}

function backupWindowAlarm({ parts: { scheduledBackups, logArchive } }: ServerContext): Alarm | undefined {
  if (!scheduledBackups?.isWindowShort && !logArchive?.isWindowShort) return undefined;
  const cause = scheduledBackups?.isWindowShort ? "Backups were deleted early" : "The archived log has a gap";
  const detail = `${cause}. kvorum check shows what can be restored. See docs/operations/log-retention.md, "A short recovery window".`;
  return {
    severity: "warning",
    summary: "the recovery window in backup-dir is shorter than configured",
    detail,
  };
}

function snapshotAlarm({ replica }: ServerContext): Alarm | undefined {
  if (replica.persistence?.lastSaveOk !== false) return undefined;
  const detail = "The write-ahead log grows until a snapshot succeeds. See the member's log for the reason.";
  return { severity: "warning", summary: "the last snapshot failed", detail };
}

/** `needing` lists the members that may need the previous cluster secret; undefined if there is no such secret. */
function previousSecretAlarm(needing: readonly string[] | undefined): Alarm | undefined {
  if (needing === undefined) return undefined;
  if (needing.length > 0) {
    const detail = `These members are not connected or do not have the new cluster-secret: ${needing.join(", ")}. Restart them with both secrets.`;
    return { severity: "warning", summary: "cluster-secret-previous is still needed", detail };
  }
  const detail =
    "All members have the new cluster-secret. The old one is accepted until this member is restarted without it. If cluster-secret is not set, move the value there instead.";
  return { severity: "warning", summary: "cluster-secret-previous can be removed", detail };
}

function clientCertificateAlarm({ settings }: ServerContext): Alarm | undefined {
  if (settings.tlsAuthClients !== "yes" || settings.initial.tlsAuthClients === "yes") return undefined;
  const detail =
    "tls-auth-clients was set with CONFIG SET. Add it to the member's configuration; this warning ends at the next restart.";
  return { severity: "warning", summary: "client certificates are required only until a restart", detail };
}

function differenceAlarms({ shards }: ServerContext): Alarm[] {
  return (shards?.sharedState.differences ?? []).map(({ kind, cause }) => ({
    severity: "warning",
    summary: `${kind} differ from those of shard 0`,
    detail: `The last attempt to make them equal has failed: ${cause}.`,
  }));
}
