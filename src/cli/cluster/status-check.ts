import type { ClusterStatus, MemberStatus } from "../../remote/cluster-status.ts";
import type { ShardStatus } from "./shard-status.ts";
import { healthOf, lagText } from "./status-text.ts";

/** What `kvorum status --check` requires. "availability" ignores the warnings of members, such as failing backups. */
export const checkScopes = ["all", "availability"] as const;
export type CheckScope = (typeof checkScopes)[number];

/** A member that is further behind the leader would delay writes if another one stopped. */
const lagMsMax = 1_000;

/** Returns the reasons why a cluster or one of its shards fails the check. */
export function checkFailures(
  cluster: ClusterStatus,
  shards: readonly ShardStatus[] | undefined,
  scope: CheckScope,
): string[] {
  if (shards === undefined) return failuresOf(cluster, scope);
  return shards.flatMap((one) =>
    ("status" in one ? failuresOf(one.status, scope) : [one.problem]).map(
      (reason) => `shard ${one.shard}: ${reason}`,
    ),
  );
}

function failuresOf(cluster: ClusterStatus, scope: CheckScope): string[] {
  const members = cluster.members.map((member) => ({
    ...member,
    alarms: member.alarms.filter(({ severity }) => scope === "all" || severity === "critical"),
  }));
  const { problems } = healthOf({ ...cluster, members });
  return problems.length > 0 ? problems.map(({ headline }) => headline) : members.flatMap(catchUpFailures);
}

function catchUpFailures({ id, isAwaited, split, report, lag }: MemberStatus): string[] {
  if (isAwaited || split !== undefined) return [];
  const reason = report?.state === "ok" ? report.notReady : report?.state;
  if (reason) return [`${id} is not ready: ${reason}`];
  return lag !== undefined && lag.entries > 0 && lag.ms > lagMsMax ? [`${id} lags by ${lagText(lag)}`] : [];
}
