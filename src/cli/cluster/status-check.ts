import { countVoters, isClusterUnknown, isShutdownAlarm, preventsRestart } from "../../base/health.ts";
import type { ClusterStatus, MemberStatus } from "../../remote/cluster-status.ts";
import type { ShardStatus } from "./shard-status.ts";
import { hasCriticalAlarm, healthOf, memberHealthOf, participantsOf } from "./status-health.ts";

/** What `kvorum status --check` requires: no problem at all, or only that a member may be stopped now. */
export const checkScopes = ["all", "availability"] as const;
export type CheckScope = (typeof checkScopes)[number];

/** A member that has been silent for less than this is expected back from a restart. */
const restartMsMax = 30_000;

/** Returns the reasons why a cluster or one of its shards fails the check. */
export function checkFailures(
  cluster: ClusterStatus,
  shards: readonly ShardStatus[] | undefined,
  scope: CheckScope,
): string[] {
  const failuresOf = scope === "all" ? headlinesOf : reasonsNotToStop;
  if (shards === undefined) return failuresOf(cluster);
  return shards.flatMap((one) =>
    ("status" in one ? failuresOf(one.status) : [one.problem]).map(
      (reason) => `shard ${one.shard}: ${reason}`,
    ),
  );
}

function headlinesOf(cluster: ClusterStatus): string[] {
  return healthOf(cluster).problems.map(({ headline }) => headline);
}

/**
 * A member may be stopped if no other one is restarting, and writes would continue without it. A cluster that
 * tolerates no failure even when it is healthy only needs all of its voters.
 */
function reasonsNotToStop(cluster: ClusterStatus): string[] {
  const health = memberHealthOf(cluster);
  const { voters, writes, reliable } = countVoters(health, cluster.writeQuorum);
  const isMissing = ({ id }: MemberStatus): boolean =>
    health.some((one) => one.id === id && (!one.isUp || one.impairment !== undefined));
  const members = participantsOf(cluster);
  const hasQuorum = reliable >= Math.max(writes, Math.min(voters, writes + 1));
  const mayStop =
    cluster.leader !== "" &&
    !isClusterUnknown(members) &&
    hasQuorum &&
    !members.some(
      (member) => member.alarms.some(preventsRestart) || (isMissing(member) && mayReturn(member)),
    );
  if (mayStop) return [];
  // The alarms of working members are no reason.
  const causes = members.map((member) =>
    isMissing(member) ? member : { ...member, alarms: member.alarms.filter(preventsRestart) },
  );
  const reasons = headlinesOf({ ...cluster, members: causes });
  return reasons.length > 0 ? reasons : [`only ${reliable} of ${voters} voters are available`];
}

/** Whether a member that does not serve is expected to do so again without an operator. */
function mayReturn(member: MemberStatus): boolean {
  const { report, alarms, heardMs = 0 } = member;
  if (alarms.some(isShutdownAlarm)) return true;
  return (report !== undefined || heardMs < restartMsMax) && !hasCriticalAlarm(member);
}
