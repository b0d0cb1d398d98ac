/** All limits of the simulator, each with its reason. Units are in the names. */
export const simLimits = {
  /** The length of one line of a history file: many times the largest escaped value that workloads write. */
  historyLineBytesMax: 1_048_576, // 1 MiB
  /** Operations of one history: about 1 GiB in memory, and more than an hour of a simulated cluster. */
  historyOperationsMax: 2_000_000,
  /**
   * How many configurations the linearizability search of one key may cache, and the total size of their
   * cache keys. Reached in seconds.
   */
  searchConfigurationsMax: 1_000_000,
  searchBytesMax: 268_435_456, // 256 MiB
  /**
   * The moves and comparisons of one search, reached in minutes. Even a few configurations can have many
   * successors.
   */
  searchStepsMax: 1_000_000_000,
  /**
   * Events per simulated second: 20 times what a busy seven-node cluster needs. A run that exceeds it is
   * livelocked.
   */
  eventsPerSecondMax: 1_000_000,
  /**
   * The memory of a thread that runs seeds: many times what one seed needs, but not enough to exhaust the
   * machine.
   */
  threadMemoryMb: 2_048,
  /**
   * Log entries and session writes that the cluster checkers retain: many times what any node keeps in its
   * log.
   */
  entriesKept: 100_000,
  /** State hashes that are retained for comparison with lagging nodes. */
  statesKept: 10_000,
  /**
   * Candidate values that unknown outcomes may leave for one key at one revision. Beyond this, any value is
   * accepted.
   */
  possibleValuesMax: 64,
  /**
   * The real-time limit of one seed. The largest clusters take over three minutes on a slow machine, so only a much
   * longer run indicates an endless loop.
   */
  seedMsMax: 600_000,
  /** The number of schedules after which `--mutants` reports a bug as escaped. */
  mutantSeedsMax: 200,
  /** A state that none of this many seeds has reached counts as not covered by the simulator. */
  seedsOfLongRun: 1_000,
  /** The maximum number of violations that one checker reports. The first is usually the most useful. */
  violationsMax: 20,
} as const;
