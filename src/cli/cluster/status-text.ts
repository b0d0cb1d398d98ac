import type { Colors } from "picocolors/types.js";
import { countVoters, type Health, isClusterUnknown, isUnjoined, summaries } from "../../base/health.ts";
import { mergeUsage } from "../../base/memory/database-usage.ts";
import type { ClusterStatus, MemberStatus } from "../../remote/cluster-status.ts";
import { bytesText, lagText } from "./lag-text.ts";
import { hasRecentContact, healthOf, memberHealthOf } from "./status-health.ts";

/** Formats the cluster status for humans: one row per member, the fault tolerance, and any problems. */
export function statusText(cluster: ClusterStatus, colors: Colors): string {
  const health = healthOf(cluster);
  const lines = [
    tableText(cluster, colors),
    "",
    ...sentences(cluster),
    ...clusterIdLines(cluster),
    ...recoveryLines([cluster]),
    ...problemLines(health, colors),
  ];
  return `${lines.join("\n")}\n`;
}

/** Formats one row per member, and then the databases. */
export function tableText(cluster: ClusterStatus, colors: Colors): string {
  const rows = cluster.members.map((member) => rowOf(member, cluster));
  const lines = columns([titles, ...rows]).map((line, i) => {
    if (i === 0) return colors.dim(line);
    const { id, problem } = cluster.members[i - 1]!;
    return problem !== undefined ? colors.red(line) : id === cluster.leader ? colors.bold(line) : line;
  });
  return [...lines, ...databaseLines(cluster, colors)].join("\n");
}

/** Formats one row per database. Returns nothing if there is only database 0 without a limit, which DATA covers. */
function databaseLines({ members, leader }: ClusterStatus, colors: Colors): string[] {
  const leaderFirst = members.toSorted((a, b) => Number(b.id === leader) - Number(a.id === leader));
  const databases = mergeUsage(leaderFirst.flatMap(({ report }) => report?.databases ?? []));
  if (databases.every(({ db, limitBytes }) => db === 0 && limitBytes === 0)) return [];
  const rows = databases.map(({ db, usedBytes, limitBytes, policy, evictedKeys, hits, misses }) => {
    const limit = limitBytes === 0 ? "-" : bytesText(limitBytes);
    return [db, bytesText(usedBytes), limit, policy, evictedKeys, hits, misses].map(String);
  });
  const [head, ...lines] = columns([
    ["DB", "MEMORY", "LIMIT", "POLICY", "EVICTED", "HITS", "MISSES"],
    ...rows,
  ]);
  const missing = members
    .filter(({ report, isAwaited }) => !report?.databases && !isAwaited)
    .map(({ id }) => id);
  if (missing.length > 0) lines.push(`The hits and misses of ${missing.join(", ")} are not included.`);
  return ["", colors.dim(head), ...lines];
}

export function clusterIdLines(cluster: ClusterStatus | undefined): string[] {
  return cluster?.clusterId === undefined ? [] : [`The cluster ID is ${cluster.clusterId}.`];
}

/** Describes how far back the data directories reach. Each shard needs one member, so the best of each counts. */
export function recoveryLines(shards: readonly ClusterStatus[]): string[] {
  const fromMs = ({ report }: MemberStatus): number => report?.recoverableFromMs ?? Number.POSITIVE_INFINITY;
  const earliestMs = Math.max(...shards.map(({ members }) => Math.min(...members.map(fromMs))));
  if (!Number.isFinite(earliestMs)) return [];
  const members = shards.flatMap((shard) => shard.members);
  const ids = members.filter((member) => fromMs(member) <= earliestMs).map(({ id }) => id);
  const where = ids.length === members.length ? "" : ` on ${ids.join(", ")}`;
  return [`Point-in-time recovery reaches back to ${new Date(earliestMs).toISOString()}${where}.`];
}

export function problemLines({ problems }: Health, colors: Colors): string[] {
  return problems.map(({ severity, headline, detail }) => {
    const label = severity === "critical" ? colors.red("CRITICAL") : colors.yellow("WARNING");
    return `${label} ${headline}. ${detail}`;
  });
}

const titles = [
  "MEMBER",
  "ROLE",
  "CLIENTS",
  "TERM",
  "COMMIT",
  "APPLIED",
  "LAG",
  "LOG",
  "DATA",
  "DISK",
  "VERSION",
];

function rowOf(member: MemberStatus, { leader, members }: ClusterStatus): string[] {
  const { id, address, report, lag, split } = member;
  if (isUnjoined(members)) return [id, "-", address, "-", "-", "-", "-", "has not joined yet"];
  const kind = split === undefined ? member.kind : "splitting";
  if (report === undefined)
    return [
      id,
      kind,
      address || "?",
      "-",
      "-",
      "-",
      lag === undefined ? "-" : lagText(lag),
      problemOf(member),
    ];
  const { role, term, commit, applied, logBytes, dataBytes, disk, version, state, notReady } = report;
  const remark = state === "ok" ? notReady && `not ready: ${notReady}` : state;
  const lagCell = id === leader || lag === undefined ? "-" : lagText(lag);
  const row = [
    id,
    split === undefined ? role : kind,
    address || "?",
    String(term),
    String(commit),
    String(applied),
    lagCell,
  ];
  const diskCell =
    disk === "ok" ? (member.alarms.map(({ summary }) => diskWords[summary]).find(Boolean) ?? disk) : disk;
  return [...row, bytesText(logBytes), bytesText(dataBytes), diskCell, version, ...(remark ? [remark] : [])];
}

const diskWords: Readonly<Record<string, string>> = {
  [summaries.slowDisk]: "slow",
  [summaries.lowSpace]: "low",
};

/**
 * Explains why a member sent no report. The member may be unreachable from here but still connected to the
 * leader.
 */
function problemOf(member: MemberStatus): string {
  const { problem = "" } = member;
  return hasRecentContact(member) ? `${problem}; still connected to the leader` : problem;
}

/** Pads the cells, so that each column is as wide as its widest cell. The last cell of a row is not padded. */
export function columns(rows: readonly (readonly string[])[]): string[] {
  const widths: number[] = [];
  for (const row of rows)
    row.forEach((cell, i) => {
      if (i < row.length - 1) widths[i] = Math.max(widths[i] ?? 0, cell.length);
    });
  return rows.map((row) =>
    row.map((cell, i) => (i < row.length - 1 ? cell.padEnd(widths[i]!) : cell)).join("  "),
  );
}

function sentences(cluster: ClusterStatus): string[] {
  const { leader, members, writeQuorum } = cluster;
  if (isUnjoined(members)) return [];
  if (isClusterUnknown(members)) return ["Other members are not known until this one has loaded its data."];
  const known = memberHealthOf(cluster);
  const hasLeader = leader !== "" && !known.some(({ id, isUp }) => id === leader && isUp === false);
  const { voters } = countVoters(known, writeQuorum);
  const learners = members.filter(({ split }) => split === undefined).length - voters;
  const replicas =
    learners > 0 ? `, ${learners} ${learners === 1 ? "replica" : "replicas"} (asynchronous)` : "";
  return [
    hasLeader ? `${leader} is the leader.` : "No leader is known: writes wait, stale reads are served.",
    toleranceLine(cluster),
    ...(voters === 1 ? [`One voter${replicas}: acknowledged writes are ${whereFor(members)}.`] : []),
  ];
}

/** Says how many members may fail before writes stop. It relies only on voters that are known to be available. */
export function toleranceLine(cluster: ClusterStatus): string {
  const members = memberHealthOf(cluster);
  const { voters, writes, alive, reliable } = countVoters(members, cluster.writeQuorum);
  const spare = reliable - writes;
  // Learners may always fail.
  const noun = members.length > voters ? "voter" : "member";
  const count = `${spare > 0 ? spare : "No"} ${reliable < voters ? "more " : ""}${noun}${spare > 1 || (spare <= 0 && reliable < voters) ? "s" : ""}`;
  const counted = `${reliable} of ${voters} ${voters === 1 ? "voter" : "voters"} ${reliable === 1 ? "is" : "are"}`;
  const hasAlarms = members.some(
    ({ isVoter, isUp, impairment, alarms }) => isVoter && isUp && !impairment && alarms.length > 0,
  );
  const state = `${reliable < alive ? "known to be " : ""}${hasAlarms ? "available" : "healthy"}`;
  const verdict = alive < writes ? "Too few members are available" : `${count} may fail`;
  return `${verdict}: ${counted} ${state}, and a write needs ${writes}.`;
}

/** Describes how durable acknowledged writes are in a cluster with a single voter. */
function whereFor(members: readonly MemberStatus[]): string {
  const { report } = members.find(({ kind }) => kind === "voter")!;
  if (report?.fsync === "never") return "only in its memory, and are lost when it stops";
  return report?.fsync === "interval" ? "on its disk within a second" : "guaranteed to be on its disk only";
}
