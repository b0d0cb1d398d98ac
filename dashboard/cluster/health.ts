import {
  type Alarm,
  assessHealth,
  countVoters,
  type Health,
  healthFrom,
  type MemberHealth,
  type Problem,
  type VoterCounts,
} from "../../src/base/health.ts";
import type { ClusterInfo, ShardDetails, Sharding } from "../../src/http/api.ts";
import type { MemberState } from "./cluster.ts";

/** The quorum sizes: N (voters), W (write quorum) and R (read quorum). */
export interface Quorums extends VoterCounts {
  readonly reads: number;
}

const silentMsMax = 2_000;

/**
 * Whether a member is up. Uses the leader's view if available, otherwise that of this browser or of the
 * responding node.
 */
export function isMemberUp(member: MemberState, leader: string | undefined): boolean {
  const { id, info, overview } = member;
  if (info?.isAwaited) return false;
  if (info?.link !== undefined)
    return info.link !== "lost" && info.isConnected !== false && (info.silentMs ?? 0) <= silentMsMax;
  return overview !== undefined || (info?.isConnected ?? id === leader);
}

export function quorumsOf(members: readonly MemberState[], info: ClusterInfo): Quorums {
  const counts = countVoters(memberHealthOf(members, info), info.writeQuorum);
  return { ...counts, reads: Math.max(info.readQuorum, counts.majority) };
}

export function healthOf(
  members: readonly MemberState[],
  info: ClusterInfo,
  sharding: Sharding | undefined,
): Health {
  const { problems } = assessHealth(memberHealthOf(members, info), info.leader, info.writeQuorum);
  const others = sharding?.shards.filter(({ shard }) => shard !== sharding.own) ?? [];
  // The leader's alarm names the unreachable shards, but it may not have arrived yet.
  const hasAlarm = problems.some(({ headline }) => / unreachable$/.test(headline));
  return healthFrom([
    ...problems,
    ...others.flatMap((shard) => (shard.isReachable || !hasAlarm ? problemsOfShard(shard) : [])),
  ]);
}

function problemsOfShard({ shard, first, last, leader, term, isReachable }: ShardDetails): Problem[] {
  if (isReachable && (leader !== "" || term === 0)) return [];
  const headline = `Shard ${shard} ${isReachable ? "has no leader" : "is unreachable"}`;
  const detail = `Commands for the slots ${first}–${last} may fail. Run kvorum status for details.`;
  return [{ severity: "critical", headline, detail }];
}

function memberHealthOf(members: readonly MemberState[], { leader }: ClusterInfo): MemberHealth[] {
  return members
    .filter(({ info }) => info?.isAwaited !== true)
    .map((member) => ({
      id: member.id,
      isVoter: member.info?.isVoter !== false,
      isUp: isMemberUp(member, leader),
      alarms: alarmsOf(member),
    }));
}

function alarmsOf({ overview, info }: MemberState): readonly Alarm[] {
  return overview?.alarms ?? info?.alarms ?? [];
}
