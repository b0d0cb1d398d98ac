/** Limits for sharded clusters. */
export const shardLimits = {
  /**
   * Maximum number of shards. Each member polls the other shards in turn and relays PUBLISH to all of them.
   * Session IDs encode their shard modulo this number, so a change needs a new engine version.
   */
  shardsMax: 256,
  /** Maximum number of splits, including canceled ones. Frames between members have 16 bits for it. */
  splitsMax: 65_535,
  /**
   * The number of keys, and of their bytes, that one command examines while a shard deletes the keys that a
   * split has moved. That takes about 1 ms. A change needs a new engine version.
   */
  sweptKeysPerCommand: 400,
  sweptBytesPerCommand: 1_048_576,
  /**
   * How long the slots of a split may stay frozen before the parent shard cancels it and serves them again. It
   * allows for one failed election in the new shard, and is below the default write timeout.
   */
  splitFrozenMsMax: 3_000,
  /**
   * How long a split may stay prepared, during which commands for its slots take a slower path. The last check
   * of the database reads about 10 million keys per second.
   */
  splitPreparedMsMax: 60_000,
  /** The data of a merge in one request and log entry. In base64, it must fit in `peerAnswerBytesMax`. */
  mergePartBytes: 131_072, // 128 KiB
  /** The memory for the names of keys that await another copy during a merge: about 400,000 short ones. */
  mergeChangedBytesMax: 33_554_432, // 32 MiB
  /** A merge is canceled if copying the latest changes keeps taking longer, because its freeze would too. */
  mergeLastRoundMsMax: 500,
  /** How long the target of a merge may be unavailable during the copy. It allows for a restart of all members. */
  mergeStalledMsMax: 30_000,
  /**
   * The number of imported keys that are kept past their TTL until a merge ends, which takes about 2 µs for each.
   * At this limit, the target suspends the removal of all expired keys. A change needs a new engine version.
   */
  mergeDeferredKeysMax: 65_536,
  /** How far back the checks before a split look. It covers periodic jobs, and is also the wait after an application is corrected. */
  splitLookBackMs: 600_000,
  /** How long a restarted cluster observes commands before a split. Common clients reconnect within 2 s, and requests time out after 10 s. */
  splitObservationMsMin: 4_000,
  /** The part of a machine's memory that is set aside for its supervisor: about its resident size. */
  supervisorBytes: 67_108_864, // 64 MiB
  /** The memory of a member under load without its data, on Node.js 24. It includes compiled code and the liveness thread. */
  busyMemberBytes: 109_051_904, // 104 MiB
  /** How often the controller attempts a split or merge that is canceled for a transient reason, such as a crash. */
  splitAttemptsMax: 5,
  /**
   * How long a new member may take to join, or be down while it copies, before its split or move is undone. It
   * allows for a restart of its machine's supervisor.
   */
  newMemberStalledMsMax: 30_000,
  /** The most voters per shard that a rebalance can be asked for. Each slows writes, and more than seven are rare. */
  intendedVotersMax: 15,
  /** How long a merge waits for the supervisors to erase its source. It exceeds the time for a member to stop. */
  mergeErasureMsMax: 30_000,
  /** How long the controller holds the reply to a supervisor that has nothing to do. Requests time out after 10 s. */
  machineReportHeldMs: 4_000,
  /** A machine counts as down after this time without a report, which is twice their interval. */
  machineSilenceMsMax: 8_000,
  /**
   * A departing member replies MOVED until its cluster clients have been quiet for the first time, and at most
   * for the second. Libraries reload their slot map within a second of a redirect.
   */
  clusterClientsQuietMs: 400,
  clusterClientsLeaveMsMax: 2_000,
  /** How long a departing member redirects READONLY clients. If it still runs by then, its removal was abandoned. */
  clusterClientsRedirectedMs: 15_000,
  /** Leaders are spread only after none has changed for this long, so that a failover can settle first. */
  leadersStableMs: 2_000,
  /**
   * The number of one client's forwarded commands that may await their replies, and their total size. A member
   * keeps them in case a split rejects them. At either limit it stops reading the client's commands.
   */
  forwardedCommandsMax: 4_096,
  forwardedBytesMax: 1_048_576,
  /**
   * A client shares links with others up to this many outstanding commands, and this size of a request or reply.
   * Beyond either, sharing saves few system calls. Their product bounds the replies that a slow client is sent.
   */
  sharedCommandsMax: 64,
  sharedBytesMax: 16_384,
  /** No further client joins a shared link with this many commands, so that both ends work at the same time. */
  sharedBatchMax: 256,
  /**
   * The number of links that a member opens to one shard at the same time. Many members may do so at once, and
   * a peer port accepts `peerGreetingsMax` concurrent handshakes.
   */
  linkDialsMax: 4,
  /** An unused link is closed after this time. Opening one costs a TCP handshake and three round trips. */
  linkIdleMs: 30_000,
  /**
   * The session of a link with a blocked command is renewed at this interval, and one that was not used for as long is
   * replaced. Its TTL is the write timeout plus three intervals, so that a renewal may fail.
   */
  linkRenewalMs: 20_000,
  /** A member that has departed serves links again after this time, in case its removal was abandoned. */
  departureMs: 15_000,
  /**
   * A departing member replies after this time even if it still has commands. A removal then asks again, and a
   * shutdown waits for them while it closes its ports.
   */
  departureReplyMsMax: 2_000,
} as const;
