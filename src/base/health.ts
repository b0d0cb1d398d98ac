/** A condition of one member that needs an operator's attention. Members report their alarms to each other. */
export interface Alarm {
  /** "critical" means that the condition makes the member reject commands, or may make its replies wrong. */
  readonly severity: "warning" | "critical";
  /** A few words in lower case, shown after the member's id: "backups are failing". */
  readonly summary: string;
  /** Full sentences that explain the condition and say what to do. */
  readonly detail: string;
}

/** The health of one member, as seen by an observer such as `kvorum status` or the dashboard. */
export interface MemberHealth {
  readonly id: string;
  readonly isVoter: boolean;
  /** Whether the member participates in the cluster; undefined if the observer cannot tell. */
  readonly isUp: boolean | undefined;
  /** Set for a member that is up, but stores no writes ("failed"), or may be unable to keep up with them. */
  readonly impairment?: "failed" | "doubtful" | undefined;
  readonly alarms: readonly Alarm[];
}

export interface Problem {
  readonly severity: Alarm["severity"];
  readonly headline: string;
  readonly detail: string;
}

export interface Health {
  /** The highest severity among the problems. */
  readonly severity: "ok" | Alarm["severity"];
  /** All problems found, with the critical ones first. */
  readonly problems: readonly Problem[];
}

/** Voter counts that decide whether writes can be committed. */
export interface VoterCounts {
  readonly voters: number;
  readonly majority: number;
  /** Number of voters that must store a write before it is acknowledged. */
  readonly writes: number;
  /** Number of voters that are not known to be down or to have failed. */
  readonly alive: number;
  /** How many more voters can fail before writes stop; negative if they have stopped. */
  readonly spare: number;
  /** Number of voters that are known to be up and not impaired. */
  readonly reliable: number;
}

export function countVoters(members: readonly MemberHealth[], writeQuorum: number): VoterCounts {
  const voters = members.filter(({ isVoter }) => isVoter);
  const majority = Math.floor(voters.length / 2) + 1;
  const writes = Math.max(writeQuorum, majority);
  const alive = voters.filter(({ isUp, impairment }) => isUp !== false && impairment !== "failed").length;
  const reliable = voters.filter(({ isUp, impairment }) => isUp && impairment === undefined).length;
  return { voters: voters.length, majority, writes, alive, spare: alive - writes, reliable };
}

/** The summaries of the alarms that observers recognize. Members of the previous release send them too, so they are fixed. */
export const summaries = {
  slowDisk: "the disk is slow",
  lowSpace: "disk space is low",
  mismatch: "data differs from another member's",
  expired: "a certificate has expired",
  shutdown: "shutting down",
} as const;

/** The alarm of a member from the start of its shutdown until it disconnects from the others. */
export const shutdownAlarm: Alarm = {
  severity: "warning",
  summary: summaries.shutdown,
  detail: "The member is completing its requests. Do not stop another member until it is back.",
};

export function isShutdownAlarm({ summary }: Alarm): boolean {
  return summary === summaries.shutdown;
}

/** Whether an alarm must end before its member restarts: it would forget a mismatch, or exit over its certificate. */
export function preventsRestart({ summary }: Alarm): boolean {
  return summary === summaries.mismatch || summary === summaries.expired;
}

const loadingAlarm: Alarm = {
  severity: "warning",
  summary: "loading data",
  detail: "The member answers LOADING until it has finished.",
};

export function isLoadingAlarm({ summary }: Alarm): boolean {
  return summary === loadingAlarm.summary;
}

/** The alarm of a new node until it knows its cluster. */
export const notJoinedAlarm: Alarm = {
  severity: "critical",
  summary: "has not joined a cluster yet",
  detail:
    "See the node's log for the reason. Check the addresses in replica-of, join or cluster: a member that sets peer-listen must be given by its peer address.",
};

/** Whether the only known node has not joined a cluster, so that nothing is known about voters or a leader. */
export function isUnjoined(members: readonly Pick<MemberHealth, "alarms">[]): boolean {
  return members.length === 1 && members[0]!.alarms.some(({ summary }) => summary === notJoinedAlarm.summary);
}

/** Whether the only known node has not joined a cluster, or has yet to read the list of members from its disk. */
export function isClusterUnknown(members: readonly Pick<MemberHealth, "alarms">[]): boolean {
  return isUnjoined(members) || (members.length === 1 && members[0]!.alarms.some(isLoadingAlarm));
}

/** Assesses the cluster's health. Both `kvorum status` and the dashboard show the result. */
export function assessHealth(
  members: readonly MemberHealth[],
  leader: string | undefined,
  writeQuorum: number,
): Health {
  const alarms = members.flatMap(({ id, alarms }) =>
    alarms.map(({ severity, summary, detail }) => ({ severity, headline: `${id}: ${summary}`, detail })),
  );
  return healthFrom([...availabilityProblems(members, leader, writeQuorum), ...alarms]);
}

/** Orders problems by severity, and determines the overall one. */
export function healthFrom(found: readonly Problem[]): Health {
  const problems = found.toSorted(
    (a, b) => Number(b.severity === "critical") - Number(a.severity === "critical"),
  );
  return { severity: problems[0]?.severity ?? "ok", problems };
}

/** Converts the error with which a member refuses commands, such as "MISCONF the disk is full: …", to an alarm. */
export function refusalAlarm(error: string): Alarm {
  if (error.startsWith("LOADING")) return loadingAlarm;
  const reason = error.replace(/^[A-Z]+ /, "");
  const detail = `${reason.charAt(0).toUpperCase()}${reason.slice(1)}.`;
  return { severity: "critical", summary: "commands are refused", detail };
}

function availabilityProblems(
  members: readonly MemberHealth[],
  leader: string | undefined,
  writeQuorum: number,
): Problem[] {
  if (isClusterUnknown(members)) return [];
  const { voters, majority, writes, alive, spare, reliable } = countVoters(members, writeQuorum);
  const down = members.filter(({ isUp }) => isUp === false).map(({ id }) => id);
  const unknown = members.filter(({ isUp }) => isUp === undefined).map(({ id }) => id);
  const available = `${alive} of ${voters} voters ${alive === 1 ? "is" : "are"} available`;
  const failed = members.filter(({ impairment }) => impairment === "failed").map(({ id }) => id);
  const restart =
    down.length > 0
      ? `Restart ${listOf(down)}, or check the network.`
      : `See the problems of ${listOf(failed)}.`;
  if (leader === undefined || down.includes(leader)) {
    const detail =
      alive >= majority
        ? `${available}. An election takes about a second; if this persists, check that the members can reach each other's peer ports.`
        : `${available} and an election needs ${majority}: no write can be acknowledged. ${restart} If the data is lost, see docs/operations/troubleshooting.md, "A majority is permanently lost".`;
    return [{ severity: "critical", headline: "There is no leader", detail }];
  }
  if (spare < 0) {
    const advice = alive < voters ? restart : "Lower write-quorum, or add voters.";
    const detail = `${available} and a write needs ${writes}: no write can be acknowledged. ${advice}`;
    return [{ severity: "critical", headline: "Writes are refused", detail }];
  }
  const problems: Problem[] = [];
  if (down.length > 0) {
    const margin = reliable > writes ? `${reliable - writes} more can fail` : "writes stop if one more fails";
    problems.push({
      severity: "warning",
      headline: `${listOf(down)} ${down.length === 1 ? "does" : "do"} not answer`,
      detail: `${alive === voters ? "All voters are available" : `${available}; ${margin}`}. ${restart} Replace a member that is permanently lost, and remove it with kvorum member remove.`,
    });
  }
  if (unknown.length > 0)
    problems.push({
      severity: "warning",
      headline: `The state of ${listOf(unknown)} is unknown`,
      detail: "No report can be obtained from here; the other members may still have a connection.",
    });
  return problems;
}

/** Joins names as an English list: "n1", "n1 and n2", "n1, n2 and n3". */
function listOf(names: readonly string[]): string {
  return names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names.at(-1)}`;
}
