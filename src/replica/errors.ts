import type { Unavailability } from "./contract.ts";

export const loading: Unavailability = {
  everything: "LOADING kvorum is loading the dataset in memory",
  everyWrite: undefined,
  growth: undefined,
};

/**
 * Rejects every command while a member whose data differs from the majority's waits for a snapshot. The code
 * is LOADING so that clients retry.
 */
export const corrupt: Unavailability = {
  everything:
    "LOADING this member's data differs from the majority's and is being replaced: retry, or use another member",
  everyWrite: undefined,
  growth: undefined,
};

/**
 * Rejects writes after a failed write or fsync. The contents of the disk are unknown then, so nothing is
 * written to it again.
 */
export function diskFailed(code: string): Unavailability {
  return {
    everything: undefined,
    everyWrite: `MISCONF the disk failed (${code}): this node takes no more writes, reads go on; mend the disk and restart the node`,
    growth: undefined,
  };
}

/** Rejects every command after a disk failure during snapshot installation left the state incomplete. */
export const failedInstalling: Unavailability = {
  everything:
    "MISCONF the disk failed while the leader's state was being loaded: this node answers nothing; mend the disk and restart the node",
  everyWrite: undefined,
  growth: undefined,
};

/** Rejects every command after applying an entry threw, because a command may be partly applied. */
export const applyFailed: Unavailability = {
  everything: "MISCONF this member failed to apply a log entry and is exiting: see its log",
  everyWrite: undefined,
  growth: undefined,
};

/** The error for writes that were in flight when applying an entry threw. */
export const unknownSinceApplyFailed =
  "UNKNOWN_OUTCOME this member failed to apply a log entry and is exiting: the write may or may not be applied";

/**
 * Rejects writes after the cluster has raised its engine version (the version of the rules for applying log
 * entries) to one that this release does not support.
 */
export function releaseOutdated(reason: string): Unavailability {
  const everyWrite = `MISCONF ${reason}; this node takes no more writes, and knows nothing that is newer`;
  return { everything: undefined, everyWrite, growth: undefined };
}

/**
 * Rejects writes that may need more disk space. No write has failed, and the log still has space to record
 * commands that delete data.
 */
export const diskAlmostFull: Unavailability = {
  everything: undefined,
  everyWrite: undefined,
  growth: "MISCONF the disk is almost full: writes that may need room are refused until there is some",
};

/** Rejects all writes, because the log has no space left even for deletions. No write has failed. */
export const diskFull: Unavailability = {
  everything: undefined,
  everyWrite: "MISCONF the disk is full: writes are refused until there is room on it",
  growth: undefined,
};

/** The error for writes that were in flight when the disk failed. */
export function unknownOutcome(code: string): string {
  return `UNKNOWN_OUTCOME the disk failed (${code}) while this was being written: it may be there after a restart, or not`;
}

/** The error for writes that were in flight when an entry arrived that this release cannot apply. */
export const unknownSinceOutdated =
  "UNKNOWN_OUTCOME this node is too old to apply what is committed: this may be applied by others, or not";

/** The error for writes that had not been proposed when the leader's snapshot replaced the state. */
export const notApplied = "CLUSTERDOWN the leader has changed: this was not applied, try again";
export const stopped = "CLUSTERDOWN this member is stopping: this was not applied, try another member";
export const noLeader = "CLUSTERDOWN no leader is known: this was not applied, try again";
/** The error for a command that timed out while it waited for earlier ones, or for the disk. */
export const notStarted =
  "CLUSTERDOWN this node could not start the command within the write timeout: this was not applied, try again or use another member";
/** The error for a quorum read that did not get replies from enough voters (R) in time. */
export const tooFewAnswers =
  "CLUSTERDOWN too few voters have answered for this quorum read: nothing was read, try again";
/**
 * The error for a read that timed out before this node had applied all the entries that the read must see.
 */
export const notCaughtUp =
  "CLUSTERDOWN this node has not applied yet what this read has to see: nothing was read, try again";
/** The error for a read whose batch (the commands of one log entry) failed with an unknown outcome. */
export const readAbandoned =
  "CLUSTERDOWN the log entry that this read waited for was not applied here: nothing was read, try again";
/** The error for proposed writes whose commit was not confirmed within the write timeout. */
export const unknownInTime =
  "UNKNOWN_OUTCOME not known to be committed within the write timeout: it may be applied, or not";
/**
 * The error for linearizable and quorum reads after a disk failure, since this node no longer learns of newer
 * writes.
 */
export const staleOnly = "CLUSTERDOWN the disk of this node failed: it answers stale reads only";
/**
 * The error for applied writes that too few voters confirmed in time to satisfy a write quorum (W) above the
 * majority.
 */
export const underReplicated =
  "UNDER_REPLICATED this was applied, but fewer voters than wanted are known to hold it in time";

export function tooFewReplicas(wanted: number, reached: number): string {
  return `NOREPLICAS ${wanted} voters are wanted for this write and ${reached} can be reached`;
}

/**
 * The error for a forwarded write whose quorum the leader cannot reach. It omits the number of reachable
 * voters, which only the leader knows.
 */
export function tooFewAtLeader(wanted: number): string {
  return `NOREPLICAS ${wanted} voters are wanted for this write and the leader cannot reach so many`;
}

/** The error for a command that `member` cannot apply because it runs an older release. */
export function olderMember(command: string, member: string): string {
  return `ERR '${command}' needs a newer release than ${member} runs: upgrade ${member} first`;
}

/**
 * The error for a command that `member` may not support. Its release is unknown because it has not connected
 * since this node started.
 */
export function releaseUnknown(command: string, member: string): string {
  return `CLUSTERDOWN '${command}' waits until ${member} tells which release it runs: this was not applied, start ${member} and try again`;
}

/**
 * The error for a command that all members support, but that timed out waiting for a leader to raise the
 * engine version.
 */
export function versionNotRaised(command: string): string {
  return `CLUSTERDOWN '${command}' waits for a leader that knows the releases of all members: this was not applied, try again`;
}

/** The error for a command whose large argument is logged in chunks, if a chunk did not reach the log. */
export const partLost =
  "CLUSTERDOWN not all parts of a large write could be replicated: this was not applied, try again";

/**
 * The error for a blocked command whose result is unknown because this node lost contact with the cluster
 * while it waited.
 */
export const unknownWait =
  "UNKNOWN_OUTCOME this node was cut off while the command waited: it may have taken something, or not";

/** The error for in-flight writes when the session that deduplicates this node's batches has expired. */
export const sessionLost = "UNKNOWN_OUTCOME this node's session has expired: it may be applied, or not";

/** The error for writes through a member that gets no session, which is possible only before engine version 9. */
export const noMemberSession =
  "BUSY too many sessions are open, and this member needs one to write: this was not applied. Close some, or upgrade all members to 0.3.0";

export const outOfMemory = "OOM command not allowed when used memory > 'maxmemory'.";
