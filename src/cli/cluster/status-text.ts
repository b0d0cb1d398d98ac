import type { Colors } from "picocolors/types.js";
import { assessHealth, countVoters, type Health, isUnjoined, type MemberHealth } from "../../base/health.ts";
import type { ClusterStatus, MemberStatus } from "../../remote/cluster-status.ts";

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

/** Formats one row per member. */
export function tableText(cluster: ClusterStatus, colors: Colors): string {
  const rows = cluster.members.map((member) => rowOf(member, cluster));
  const lines = columns([titles, ...rows]).map((line, i) => {
    if (i === 0) return colors.dim(line);
    const { id, problem } = cluster.members[i - 1]!;
    return problem !== undefined ? colors.red(line) : id === cluster.leader ? colors.bold(line) : line;
  });
  return lines.join("\n");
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

export function healthOf(cluster: ClusterStatus): Health {
  return assessHealth(memberHealthOf(cluster), cluster.leader || undefined, cluster.writeQuorum);
}

function memberHealthOf({ members, leader }: ClusterStatus): MemberHealth[] {
  return members
    .filter(({ isAwaited, split }) => !isAwaited && split === undefined)
    .map((member) => {
      const { id, kind, alarms } = member;
      return { id, isVoter: kind === "voter", isUp: isUp(member, leader), alarms };
    });
}

/**
 * Whether a member is up, or undefined if unknown. Prefers the leader's view, because a healthy member may be
 * unreachable from this machine.
 */
function isUp(member: MemberStatus, leader: string): boolean | undefined {
  if (member.heardMs !== undefined) return hasRecentContact(member);
  if (member.report !== undefined) return true;
  return member.isConnected ?? (leader === "" ? false : undefined);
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
  return [...row, bytesText(logBytes), bytesText(dataBytes), disk, version, ...(remark ? [remark] : [])];
}

/**
 * Explains why a member sent no report. The member may be unreachable from here but still connected to the
 * leader.
 */
function problemOf(member: MemberStatus): string {
  const { problem = "" } = member;
  return hasRecentContact(member) ? `${problem}; still connected to the leader` : problem;
}

function hasRecentContact({ heardMs, isConnected, report }: MemberStatus): boolean {
  return heardMs !== undefined && heardMs <= silentMsMax && (report !== undefined || isConnected !== false);
}

/**
 * A member counts as down if the leader has not heard from it for this long. Members send a message every 500
 * ms.
 */
const silentMsMax = 1_000;

/** Formats a replication lag, such as "0" or "12 entries, 3.4 KiB, 120 ms". */
export function lagText({ entries, bytes, ms }: NonNullable<MemberStatus["lag"]>): string {
  if (entries === 0) return "0";
  const time = ms < 10_000 ? `${ms} ms` : `${Math.round(ms / 1000)} s`;
  return `${entries} ${entries === 1 ? "entry" : "entries"}, ${bytesText(bytes)}, ${time}`;
}

export function bytesText(bytes: number): string {
  if (bytes < 1024) return `${bytes} B`;
  const power = Math.min(4, Math.floor(Math.log2(bytes) / 10));
  return `${(bytes / 1024 ** power).toFixed(1)} ${"KMGT"[power - 1]}iB`;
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
  const { voters } = countVoters(memberHealthOf(cluster), writeQuorum);
  const learners = members.filter(({ split }) => split === undefined).length - voters;
  const replicas =
    learners > 0 ? `, ${learners} ${learners === 1 ? "replica" : "replicas"} (asynchronous)` : "";
  return [
    leader === "" ? "No leader is known: writes wait, stale reads are served." : `${leader} is the leader.`,
    toleranceLine(cluster),
    ...(voters === 1 ? [`One voter${replicas}: acknowledged writes are ${whereFor(members)}.`] : []),
  ];
}

/** Says how many members may fail before writes stop. It relies only on voters that are known to be healthy. */
export function toleranceLine(cluster: ClusterStatus): string {
  const all = memberHealthOf(cluster).map((member) => ({
    ...member,
    isUp: member.isUp && storesWrites(cluster.members.find(({ id }) => id === member.id)!),
  }));
  const members = all.map((member) => ({ ...member, isUp: member.isUp === true }));
  const { voters, writes, alive, spare } = countVoters(members, cluster.writeQuorum);
  // Learners may always fail.
  const noun = members.length > voters ? "voter" : "member";
  const count = `${spare > 0 ? spare : "No"} ${alive < voters ? "more " : ""}${noun}${spare > 1 || (spare <= 0 && alive < voters) ? "s" : ""}`;
  const healthy = `${alive} of ${voters} ${voters === 1 ? "voter" : "voters"} ${alive === 1 ? "is" : "are"}`;
  const isUncertain = all.some(({ isVoter, isUp }) => isVoter && isUp === undefined);
  const verdict =
    countVoters(all, cluster.writeQuorum).spare < 0 ? "Too few members are available" : `${count} may fail`;
  return `${verdict}: ${healthy} ${isUncertain ? "known to be " : ""}healthy, and a write needs ${writes}.`;
}

/** Whether a running member counts toward a quorum; undefined if unknown. Alarms such as full memory do not prevent that. */
function storesWrites({ report, alarms }: MemberStatus): boolean | undefined {
  if (report !== undefined) return report.state === "ok" && report.disk !== "stalled";
  return alarms.some(({ severity }) => severity === "critical") ? undefined : true;
}

/** Describes how durable acknowledged writes are in a cluster with a single voter. */
function whereFor(members: readonly MemberStatus[]): string {
  const { report } = members.find(({ kind }) => kind === "voter")!;
  if (report?.fsync === "never") return "only in its memory, and are lost when it stops";
  return report?.fsync === "interval" ? "on its disk within a second" : "guaranteed to be on its disk only";
}
