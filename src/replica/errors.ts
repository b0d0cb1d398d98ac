import type { Unavailability } from "./contract.ts";

export const loading: Unavailability = {
  everything: "LOADING kvorum is loading the dataset in memory",
  everyWrite: undefined,
  growth: undefined,
};

export const indexing = "LOADING kvorum is building its search indexes: retry, or use another member";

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
    everyWrite: `MISCONF the disk failed (${code}): this node serves only reads; repair or replace the disk and restart the node`,
    growth: undefined,
  };
}

/** Rejects every command after a disk failure during snapshot installation left the state incomplete. */
export const failedInstalling: Unavailability = {
  everything:
    "MISCONF the disk failed while the leader's state was being loaded: this node serves no data; repair or replace the disk and restart the node",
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

/** Rejects writes after the cluster has raised its engine version to one that this release does not support. */
export function releaseOutdated(reason: string): Unavailability {
  const everyWrite = `MISCONF ${reason}; this node takes no more writes, and its data is stale`;
  return { everything: undefined, everyWrite, growth: undefined };
}

/**
 * Rejects writes that may need more disk space. No write has failed, and the log still has space to record
 * commands that delete data.
 */
export const diskAlmostFull: Unavailability = {
  everything: undefined,
  everyWrite: undefined,
  growth: "MISCONF the disk is almost full: writes that add data are refused until you free disk space",
};

/** Rejects all writes, because the log has no space left even for deletions. No write has failed. */
export const diskFull: Unavailability = {
  everything: undefined,
  everyWrite: "MISCONF the disk is full: writes are refused until you free disk space",
  growth: undefined,
};

/** The error for writes that were in flight when the disk failed. */
export function unknownOutcome(code: string): string {
  return `UNKNOWN_OUTCOME the disk failed (${code}) while this was being written: the write may or may not be applied after a restart`;
}

/** The error for writes that were in flight when an entry arrived that this release cannot apply. */
export const unknownSinceOutdated =
  "UNKNOWN_OUTCOME this node is too old to apply the log: other members may or may not apply the write";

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
  "CLUSTERDOWN this node has not caught up with the leader: nothing was read, try again";
/** The error for a read whose batch (the commands of one log entry) failed with an unknown outcome. */
export const readAbandoned =
  "CLUSTERDOWN the log entry that this read waited for was not applied here: nothing was read, try again";
/** The error for proposed writes whose commit was not confirmed within the write timeout. */
export const unknownInTime =
  "UNKNOWN_OUTCOME not known to be committed within the write timeout: the write may or may not be applied";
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
  "UNDER_REPLICATED this was applied, but fewer voters than required acknowledged it in time";

export function tooFewReplicas(wanted: number, reached: number): string {
  return `NOREPLICAS ${wanted} voters are required for this write and ${reached} can be reached`;
}

/**
 * The error for a forwarded write whose quorum the leader cannot reach. It omits the number of reachable
 * voters, which only the leader knows.
 */
export function tooFewAtLeader(wanted: number): string {
  return `NOREPLICAS ${wanted} voters are required for this write and the leader cannot reach that many`;
}

/** The error for a command that `member` cannot apply because it runs an older release. */
export function olderMember(command: string, member: string): string {
  return `ERR '${command}' needs a newer release than ${member} runs: upgrade ${member} first`;
}

/** The error for a command that needs a higher engine version than the `engine-version-max` of `member`. */
export function heldByMember(command: string, member: string): string {
  return `ERR '${command}' needs a newer release than engine-version-max allows on ${member}: to end the hold, restart each member without that setting`;
}

/**
 * The error for a command that `member` may not support. Its release is unknown because it has not connected
 * since this node started.
 */
export function releaseUnknown(command: string, member: string): string {
  return `CLUSTERDOWN '${command}' waits until ${member} reports which release it runs: this was not applied, start ${member} and try again`;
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
  "UNKNOWN_OUTCOME this node was cut off while the command waited: it may or may not have removed an element";

/** The error for in-flight writes when the session that deduplicates this node's batches has expired. */
export const sessionLost =
  "UNKNOWN_OUTCOME this node's session has expired: the write may or may not be applied";

export const outOfMemory = "OOM command not allowed when used memory > 'maxmemory'.";
