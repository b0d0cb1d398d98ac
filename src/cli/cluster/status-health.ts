import {
  assessHealth,
  type Health,
  healthFrom,
  isLoadingAlarm,
  isShutdownAlarm,
  type MemberHealth,
  type Problem,
} from "../../base/health.ts";
import type { ClusterStatus, MemberStatus } from "../../remote/cluster-status.ts";
import { lagText } from "./lag-text.ts";

/** A member counts as down if the leader has not heard from it for this long. Members send a message every 500 ms. */
const silentMsMax = 1_000;
/** A member with a larger lag would delay writes if another one stopped. */
const lagMsMax = 1_000;

/** Returns all problems of a cluster or shard. The warnings, the summary and `--check` follow from them. */
export function healthOf(cluster: ClusterStatus): Health {
  const { leader, writeQuorum } = cluster;
  const { problems } = assessHealth(memberHealthOf(cluster), leader || undefined, writeQuorum);
  const unexplained = participantsOf(cluster).filter(
    (member) => leader !== "" && isUp(member, leader) && !hasRefusalAlarm(member),
  );
  return healthFrom([...problems, ...unexplained.flatMap((member) => catchUpProblem(member) ?? [])]);
}

export function memberHealthOf(cluster: ClusterStatus): MemberHealth[] {
  return participantsOf(cluster).map((member) => {
    const { id, kind, alarms } = member;
    const impairment = impairmentOf(member, cluster.leader);
    return { id, isVoter: kind === "voter", isUp: isUp(member, cluster.leader), impairment, alarms };
  });
}

/** The members whose state matters: not those that have yet to join, or that copy data for a split. */
export function participantsOf({ members }: ClusterStatus): MemberStatus[] {
  return members.filter(({ isAwaited, split }) => !isAwaited && split === undefined);
}

/**
 * Whether a member is up, or undefined if unknown. Prefers the leader's view, because a healthy member may be
 * unreachable from this machine.
 */
function isUp(member: MemberStatus, leader: string): boolean | undefined {
  // A member has no contact with the leader while it reads its log.
  if (member.report?.role === "loading") return true;
  if (member.heardMs !== undefined) return hasRecentContact(member);
  if (member.report !== undefined) return true;
  return member.isConnected ?? (leader === "" ? false : undefined);
}

export function hasRecentContact({ heardMs, isConnected, report }: MemberStatus): boolean {
  return heardMs !== undefined && heardMs <= silentMsMax && (report !== undefined || isConnected !== false);
}

/** Alarms such as full memory do not impair a member, because it still counts toward a quorum. */
function impairmentOf(member: MemberStatus, leader: string): MemberHealth["impairment"] {
  const { report, alarms } = member;
  if (alarms.some(isShutdownAlarm)) return "doubtful";
  if (report === undefined)
    return hasCriticalAlarm(member) || alarms.some(isLoadingAlarm) || catchUpProblem(member)
      ? "doubtful"
      : undefined;
  // A member with an almost full disk stores the writes of others until its reserve is used up.
  if (report.disk === "ENOSPC" && !report.notReady) return "doubtful";
  if (report.state !== "ok" || report.disk === "stalled") return "failed";
  return leader !== "" && catchUpProblem(member) ? "doubtful" : undefined;
}

export function hasCriticalAlarm({ alarms }: MemberStatus): boolean {
  return alarms.some(({ severity }) => severity === "critical");
}

/** Whether one of the member's alarms already says why it does not serve. */
function hasRefusalAlarm({ report, alarms }: MemberStatus): boolean {
  const isStalled = alarms.some(({ summary }) => summary === report?.notReady);
  return isStalled || (alarms.length > 0 && report !== undefined && report.state !== "ok");
}

function catchUpProblem({ id, report, lag }: MemberStatus): Problem | undefined {
  const reason = report?.state === "ok" ? report.notReady : report?.state;
  const detail =
    "That is normal after a start. If it persists, check the member's log, disk, CPU and network.";
  if (reason) return { severity: "warning", headline: `${id} is not ready: ${reason}`, detail };
  if (lag === undefined || lag.entries === 0 || lag.ms <= lagMsMax) return undefined;
  return { severity: "warning", headline: `${id} lags by ${lagText(lag)}`, detail };
}
