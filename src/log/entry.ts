/**
 * Log entry kinds. The numbers are stored on disk and sent to peers, so they must never be changed or reused.
 */
export const entryKinds = {
  /** A batch of commands: engine/executor/batch.ts. */
  commands: 1,
  /** The first entry of a leader's term. */
  noop: 2,
  /** The members of the cluster. */
  configuration: 3,
  /** Advances cluster time when there are no commands, so that expired keys are removed. */
  time: 4,
  /** Never written: sessions are opened by commands and expire by time. */
  session: 5,
  /** Raises the engine version, which determines how later entries are applied. */
  engineVersion: 6,
  /** Internal data, such as users. */
  system: 7,
  /** A WAL marker, not a Raft entry: a snapshot was installed, and the log restarts after this index. */
  base: 8,
  /**
   * Corrects the replicated wall-clock time. Only written from engine version 2 on, because older releases do
   * not support it.
   */
  wallTime: 9,
} as const;
