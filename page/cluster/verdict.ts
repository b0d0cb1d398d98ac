import {
  type Alarm,
  assessHealth,
  countVoters,
  type Health,
  type MemberHealth,
  refusalAlarm,
  type VoterCounts,
} from "../../src/base/health.ts";
import type { ClusterFacts } from "../../src/http/api.ts";
import type { Known } from "./cluster.ts";

/** The numbers behind N, W and R. */
export interface Quorums extends VoterCounts {
  readonly reads: number;
}

const silentMsMax = 2_000;

/** Whether a member participates in the cluster: as the leader sees it, or else as this browser or the answering node does. */
export function isThere(member: Known, leader: string | undefined): boolean {
  const { id, facts, overview } = member;
  if (facts?.isAwaited) return false;
  if (facts?.link !== undefined) return facts.link !== "lost" && (facts.silentMs ?? 0) <= silentMsMax;
  return overview !== undefined || (facts?.isConnected ?? id === leader);
}

export function quorumsOf(members: readonly Known[], facts: ClusterFacts): Quorums {
  const counts = countVoters(memberHealthOf(members, facts), facts.writeQuorum);
  return { ...counts, reads: Math.max(facts.readQuorum, counts.majority) };
}

export function healthOf(members: readonly Known[], facts: ClusterFacts): Health {
  return assessHealth(memberHealthOf(members, facts), facts.leader, facts.writeQuorum);
}

function memberHealthOf(members: readonly Known[], { leader }: ClusterFacts): MemberHealth[] {
  return members
    .filter(({ facts }) => facts?.isAwaited !== true)
    .map((member) => ({
      id: member.id,
      isVoter: member.facts?.isVoter !== false,
      isUp: isThere(member, leader),
      alarms: alarmsOf(member),
    }));
}

function alarmsOf({ overview, facts }: Known): readonly Alarm[] {
  if (overview === undefined) return facts?.alarms ?? [];
  // Releases before 0.2.0 report no alarms, only the error with which they refuse commands.
  return overview.alarms ?? (overview.trouble === "" ? [] : [refusalAlarm(overview.trouble)]);
}
