/**
 * Log entry kinds. The numbers are stored on disk and sent to peers, so they must never be changed or reused.
 */
export const entryKinds = {
  /** A batch of commands, encoded as in engine/executor/batch.ts. */
  commands: 1,
  /** The no-op entry that a new leader appends at the start of its term. */
  noop: 2,
  /** A cluster membership configuration. */
  configuration: 3,
  /**
   * Advances the replicated clock (the time that all members share through the log) while no commands arrive,
   * so that expired keys are removed.
   */
  time: 4,
  /** Reserved and never written: client sessions are opened by commands and expire on a timeout. */
  session: 5,
  /**
   * Raises the engine version: the cluster-wide version of the command semantics used to apply later entries.
   */
  engineVersion: 6,
  /** Internal data, such as users. */
  system: 7,
  /** A WAL marker, not a Raft entry: a snapshot was installed, and the log restarts after this index. */
  base: 8,
  /**
   * Updates the offset between the replicated clock and wall-clock time. Only written from engine version 2
   * on, because older releases do not support it.
   */
  wallTime: 9,
} as const;
