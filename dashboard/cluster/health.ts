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
  const { id, facts, overview } = member;
  if (facts?.isAwaited) return false;
  if (facts?.link !== undefined) return facts.link !== "lost" && (facts.silentMs ?? 0) <= silentMsMax;
  return overview !== undefined || (facts?.isConnected ?? id === leader);
}

export function quorumsOf(members: readonly MemberState[], facts: ClusterFacts): Quorums {
  const counts = countVoters(memberHealthOf(members, facts), facts.writeQuorum);
  return { ...counts, reads: Math.max(facts.readQuorum, counts.majority) };
}

export function healthOf(members: readonly MemberState[], facts: ClusterFacts): Health {
  return assessHealth(memberHealthOf(members, facts), facts.leader, facts.writeQuorum);
}

function memberHealthOf(members: readonly MemberState[], { leader }: ClusterFacts): MemberHealth[] {
  return members
    .filter(({ facts }) => facts?.isAwaited !== true)
    .map((member) => ({
      id: member.id,
      isVoter: member.facts?.isVoter !== false,
      isUp: isMemberUp(member, leader),
      alarms: alarmsOf(member),
    }));
}

function alarmsOf({ overview, facts }: MemberState): readonly Alarm[] {
  if (overview === undefined) return facts?.alarms ?? [];
  // Releases before 0.2.0 report no alarms, only the error with which they refuse commands.
  return overview.alarms ?? (overview.trouble === "" ? [] : [refusalAlarm(overview.trouble)]);
}
