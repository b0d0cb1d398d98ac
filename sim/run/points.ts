/**
 * Coverage points: rare states that the code reports by calling `reached`. The outer key is the source file
 * that reports the point, and the inner key is the point's name. `of` lists the related checklist items in
 * sim/mutants/README.md (by number) or simulator faults (by name). `is` describes the state from the view
 * of the reporting member. A simulator run over many seeds fails if any point is never reached (see
 * sim/README.md).
 */
export const points = {
  "raft/raft.ts": {
    "pre-candidate-yields": {
      of: [4],
      is: "withdraws its pre-vote campaign in favor of a simultaneous one",
    },
    "pre-vote-refused": { of: [3], is: "rejects a pre-vote, for example because it has a healthy leader" },
    "vote-refused-without-entering-term": {
      of: [3],
      is: "rejects a vote request of a later term without adopting that term",
    },
    "pre-candidate-told-of-term": {
      of: [4],
      is: "learns of a later term from a pre-vote reply",
    },
    "vote-for-successor": {
      of: [13],
      is: "votes despite a healthy leader, because of a leadership transfer",
    },
    "one-vote-a-term": { of: [6], is: "rejects a vote request because it has already voted in this term" },
    "vote-repeated": { of: [6], is: "receives a duplicate vote request and repeats its vote" },
    "vote-refused-to-shorter-log": {
      of: [1],
      is: "rejects a candidate whose log may lack committed entries",
    },
    "vote-over-uncommitted-members": {
      of: [22],
      is: "votes while its latest configuration is uncommitted",
    },
    "campaign-of-removed-voter": {
      of: [22],
      is: "campaigns with its own uncommitted removal in its log",
    },
    "silent-since-disk-hangs": { of: ["slow disk"], is: "does not campaign because its disk is stalled" },
    "busy-follower-counted": {
      of: ["long command"],
      is: "a leader counts a busy follower toward its quorum",
    },
    "busy-leader-awaited": { of: ["long command"], is: "a follower keeps waiting for a busy leader" },
    "leader-gone": { of: ["crash"], is: "a connection to the leader was refused: its process is gone" },
    "leader-deposed": { of: [3, "partition"], is: "a leader learns of a later term" },
    "read-without-leader": { of: [11], is: "a read arrives while no leader is known" },
  },
  "raft/outbox.ts": {
    "promise-outdated": { of: [6], is: "a vote or acknowledgment becomes durable after its term has ended" },
  },
  "replica/consensus/commit-notices.ts": {
    "commit-notice-deferred": {
      of: [11],
      is: "a busy leader leaves a commit for its next append to announce",
    },
  },
  "replica/consensus/pauses.ts": {
    "own-pause-not-counted": {
      of: [23, "pause", "block"],
      is: "a member's event loop was blocked for longer than a heartbeat interval",
    },
  },
  "raft/candidate.ts": {
    "election-lost": { of: [6], is: "a majority rejects its vote request; its own vote remains cast" },
    "pre-vote-lost": { of: [4], is: "a majority rejects its pre-vote, so no new term starts" },
    "election-split": { of: [23], is: "the election times out and is retried with a new timeout" },
    "candidate-finds-leader": { of: [5], is: "campaigns in a term that has a leader" },
  },
  "raft/follower.ts": {
    "committed-by-offer": { of: [11], is: "commits an entry before the leader has announced its commit" },
    "leader-unconfirmed": {
      of: [5, "partition"],
      is: "receives a heartbeat from a leader without a recent quorum",
    },
    "append-refused": { of: [9], is: "rejects an append because it lacks the preceding entry" },
    "snapshot-of-known-entries": {
      of: [10],
      is: "receives a snapshot of entries that it has but has not committed",
    },
    "snapshot-outdated": { of: [10], is: "receives a snapshot of entries that it has already committed" },
    "read-reply-from-before-restart": {
      of: [11],
      is: "receives a ReadIndex reply to a request from before its restart",
    },
    "timeout-now-obeyed": { of: [13, "transfer"], is: "campaigns immediately at the leader's request" },
    "only-voter-left": { of: [21], is: "is the only voter left: campaigns without waiting" },
  },
  "raft/log.ts": {
    "append-repeated": { of: [9], is: "a stale append has no new entries and truncates nothing" },
    "append-before-snapshot": { of: [9], is: "an append starts within the compacted part of the log" },
    "entries-replaced": { of: [9], is: "uncommitted entries are overwritten by the leader's" },
    "durable-entries-replaced": {
      of: [9],
      is: "uncommitted entries on disk are overwritten by the leader's",
    },
    "entry-replaced-while-written": {
      of: [6],
      is: "entries of a write in flight are truncated",
    },
    "committed-before-durable": { of: [7], is: "learns of a commit before its own disk has the entry" },
    "snapshot-installed-over-tail": {
      of: [10],
      is: "a snapshot replaces uncommitted entries",
    },
    "snapshot-installed-over-conflict": {
      of: [10],
      is: "a snapshot replaces uncommitted entries that contradict it",
    },
    "newer-snapshot-while-installing": {
      of: [10],
      is: "a snapshot arrives while the one before is being installed",
    },
  },
  "raft/membership.ts": {
    "members-undone": { of: [2], is: "a configuration is truncated and the previous one takes effect again" },
    "members-of-snapshot": { of: [25], is: "the membership is restored from a snapshot" },
  },
  "raft/leader.ts": {
    "read-round-widened": {
      of: [11],
      is: "asks all members to confirm a read, because one follower is slow",
    },
    "leader-without-majority": {
      of: [5, 12, "partition"],
      is: "steps down after not hearing from a majority",
    },
    "leader-held-up-by-disk": { of: [20, "slow disk"], is: "steps down because its disk is stalled" },
    "older-term-held-by-majority": {
      of: [1],
      is: "a majority holds an entry of an earlier term, which commits nothing",
    },
    "committed-before-own-disk": { of: [8], is: "commits while the leader's own write is still in flight" },
    "read-waits-for-own-term": { of: [11], is: "delays reads until an entry of its term is committed" },
    "reads-given-up": { of: [11, 12], is: "steps down with reads still pending" },
    "change-before-own-term": {
      of: [2],
      is: "rejects a membership change until an entry of its term is committed",
    },
    "change-while-pending": {
      of: [2, "members"],
      is: "rejects a membership change while another is uncommitted",
    },
    "learner-not-caught-up": { of: [21], is: "refuses to promote a learner that lags" },
    "fewer-voters-hold-more": { of: [21], is: "a change of voters immediately advances the commit index" },
    "leader-removed": { of: [25], is: "transfers leadership after its own removal or demotion commits" },
    "reply-from-non-member": { of: [25], is: "receives a reply from a removed member" },
    "proposal-while-transferring": { of: [13], is: "rejects a proposal during a leadership transfer" },
    "transfer-abandoned": {
      of: [13, "transfer"],
      is: "a leadership transfer times out and it remains leader",
    },
    "too-much-uncommitted": { of: [20], is: "rejects a proposal because too many bytes are uncommitted" },
  },
  "raft/peers.ts": {
    "heartbeat-without-majority": {
      of: [5, "partition"],
      is: "sends heartbeats without a recent quorum",
    },
    "connection-lost": { of: ["half-open"], is: "sent entries may be lost, so it probes the follower's log" },
    "window-full": {
      of: [20, "slow link"],
      is: "sends an empty append because the in-flight window is full",
    },
    "entries-loaded": { of: [10], is: "loads entries from disk for a lagging member" },
    "snapshot-for-lagging": { of: [10], is: "a member needs entries that are compacted: sends a snapshot" },
    "learner-restarts-replication": {
      of: [17, "amnesia"],
      is: "resets its progress for a voter that was demoted to learner",
    },
  },
  "raft/progress.ts": {
    "snapshot-given-up": { of: [10], is: "a snapshot transfer failed and will be retried" },
    "caught-up-without-snapshot": {
      of: [10],
      is: "a follower catches up from the log during a snapshot transfer",
    },
    "old-refusal": { of: [9], is: "receives a stale append rejection" },
    "stale-append-rejection": { of: [9], is: "a pipelined append is rejected because of a gap" },
  },
  "raft/read-index.ts": {
    "late-read-answer": { of: [11], is: "receives a reply to a ReadIndex request that was already answered" },
    "read-asked-again": { of: [11], is: "receives a duplicate of a ReadIndex request in the open round" },
  },
  "engine/state/sessions/session.ts": {
    "forwarded-again-and-applied-once": {
      of: [24],
      is: "a node's batch is in the log twice, and applied once",
    },
    "forwarded-out-of-order": { of: [24], is: "a forwarded batch is out of sequence and is not applied" },
  },
  "engine/commands/internal/sessions.ts": {
    "retry-answered-from-memory": { of: [19], is: "a retried write gets its stored reply" },
    "write-given-up-not-applied": {
      of: [19],
      is: "a write arrives after its client has abandoned it",
    },
    "session-unknown": { of: [19], is: "a write of a session that has expired" },
  },
  "log/wal/recover.ts": {
    "torn-tail-cut": { of: [16, "machine off"], is: "a torn write at the end of the log is discarded" },
    "damaged-log-refused": {
      of: [16, "bit flip"],
      is: "startup fails because synced log data is corrupt",
    },
  },
  "log/directory/hard-state.ts": {
    "vote-older-than-log-refused": {
      of: [14, "old directory"],
      is: "startup fails because the hard state is older than the log",
    },
  },
  "log/directory/identity.ts": {
    "foreign-directory-refused": {
      of: [17, "foreign directory"],
      is: "startup fails because the directory belongs to another node",
    },
  },
  "log/directory/small-file.ts": {
    "small-file-damaged": { of: [14, "bit flip"], is: "the checksum of a small file is wrong" },
    "small-file-overwritten": {
      of: ["full disk"],
      is: "a metadata file is overwritten in place for lack of disk space",
    },
  },
  "log/directory/data-directory.ts": {
    "space-freed-at-start": {
      of: ["full disk"],
      is: "startup runs out of disk space and frees nonessential files",
    },
  },
  "log/wal/ballast.ts": {
    "ballast-used": { of: ["full disk"], is: "the ballast becomes the next segment of the log" },
  },
  "log/snapshots/snapshots.ts": {
    "own-snapshot-overtaken": {
      of: [10],
      is: "the leader's snapshot is installed before its own is complete",
    },
  },
  "log/wal/wal.ts": {
    "snapshot-ahead-of-log": {
      of: [10, "crash"],
      is: "the log restarts after a snapshot that is ahead of it",
    },
  },
  "log/wal/writer.ts": {
    "log-failed": {
      of: [15, "sync error", "short write"],
      is: "a write or sync of the log failed: nothing is written any more",
    },
    "log-write-out-of-space": {
      of: ["full disk"],
      is: "a log write runs out of disk space and is retried",
    },
  },
  "peers/decoder.ts": {
    "damaged-frame": {
      of: ["bit flip"],
      is: "a corrupt frame closes the connection",
    },
  },
  "replica/consensus/persister.ts": {
    "hard-state-failed": {
      of: [15, "sync error"],
      is: "saving the term, vote or a snapshot failed",
    },
  },
  "replica/write/batch-sequencer.ts": {
    "forwarded-to-next-leader": {
      of: [24],
      is: "resends forwarded writes to the leader of a new term",
    },
  },
  "replica/apply/apply-loop.ts": {
    "applied-when-given-up": { of: [24], is: "a write reported as having an unknown outcome is applied" },
    "node-session-lost": {
      of: [19],
      is: "the node's own session expired, so its writes have no known outcome",
    },
    "committed-read-from-disk": { of: [7], is: "entries to apply are read from disk" },
  },
  "replica/read/read-group.ts": {
    "read-waits-for-entries": { of: [11], is: "the entry that a read must see is not applied here yet" },
  },
  "replica/read/read-queue.ts": {
    "reads-join-a-write": {
      of: [11],
      is: "queued reads move into the batch of their connection's next write",
    },
    "deadline-passed": { of: [18], is: "a read waits for the entry that removes an expired key" },
  },
  "replica/write/write-queue.ts": {
    "under-replicated": {
      of: ["partition"],
      is: "a write is applied, but too few voters are known to have it",
    },
    "outcome-unknown-in-time": { of: ["partition"], is: "proposed, and not known to be committed" },
    "no-leader-in-time": { of: ["partition"], is: "a write times out without a leader to propose it to" },
  },
  "replica/write/proposer.ts": {
    "number-used-again": { of: [24], is: "a batch is rejected locally, so its sequence number is reused" },
    "refused-by-number": {
      of: [24, "partition"],
      is: "a forwarded batch needs unreachable voters, so it is logged without its commands",
    },
  },
  "replica/write/writes.ts": {
    "too-few-voters": { of: ["partition"], is: "a write needs more voters than are reachable" },
  },
  "replica/read/quorum-rounds.ts": {
    "late-round-answer": { of: [11], is: "receives a reply to an earlier round or from a non-voter" },
    "round-spoiled-by-newer-members": { of: [21], is: "a queried member has a newer configuration" },
    "round-waits-for-members": { of: [21], is: "the asking member has a newer configuration in its own log" },
  },
  "replica/apply/cluster-time.ts": {
    "downtime-counted": {
      of: ["crash"],
      is: "a new leader adds the downtime of all members to cluster time",
    },
    "wall-clock-far-off": {
      of: [18, "clock jump", "clock freeze"],
      is: "the leader's wall clock jumped and cluster time does not follow",
    },
    "clock-ahead-of-leader": {
      of: [18, "clock rate"],
      is: "its own clock ran fast, so it adopts the leader's time",
    },
    "clock-behind-entries": {
      of: [18, "suspend", "sleep"],
      is: "entries have a later time than its own estimate",
    },
  },
  "replica/apply/outages.ts": {
    "outage-compensated": { of: ["crash"], is: "a new leader extends leases by the time without a leader" },
  },
  "replica/apply/leader-entries.ts": {
    "leases-extended": { of: ["long command"], is: "a leader extends leases and sessions after a pause" },
    "engine-version-raised": { of: ["upgrade"], is: "all members know a newer engine version" },
    "wall-time-set-forward": {
      of: [18, "clock jump"],
      is: "the leader's wall clock was set forward and absolute expiry times follow",
    },
    "wall-time-set-back": {
      of: [18, "clock jump"],
      is: "the leader's wall clock was set back and absolute expiry times follow",
    },
  },
  "replica/snapshots/snapshot-receiver.ts": {
    "snapshot-piece-skipped": {
      of: [10],
      is: "ignores a chunk of an earlier transfer or during an installation",
    },
    "snapshot-piece-out-of-order": { of: [10], is: "receives a duplicate or out-of-order snapshot chunk" },
    "snapshot-of-another-transfer": { of: [10], is: "discards the partial data of another transfer" },
    "snapshot-not-taken": {
      of: [10, "read-only disk"],
      is: "a received snapshot is corrupt or cannot be written",
    },
  },
  "replica/snapshots/outgoing-transfer.ts": {
    "snapshot-piece-sent-again": { of: [10], is: "a snapshot chunk was not acknowledged in time" },
  },
  "replica/snapshots/snapshot-sender.ts": {
    "snapshot-unreadable": {
      of: [10, "read error"],
      is: "the snapshot to be sent is damaged or cannot be read",
    },
  },
  "platform/disk/retrying-disk.ts": {
    "disk-call-retried": {
      of: ["passing error"],
      is: "retries a disk call after a transient error",
    },
  },
  "replica/snapshots/snapshotter.ts": {
    "own-snapshot-given-up": { of: [10], is: "the leader's snapshot arrives while it is writing its own" },
  },
  "replica/snapshots/recovery.ts": {
    "snapshot-damaged": {
      of: [16, "bit flip"],
      is: "startup falls back to an older snapshot and replays more of the log",
    },
  },
  "replica/consensus/consensus.ts": {
    "vote-waits-for-space": {
      of: ["full disk"],
      is: "cannot vote until there is disk space to save term and vote",
    },
  },
  "replica/state-check/state-check.ts": {
    "state-check-passed": {
      of: ["state check"],
      is: "its state hash equals the majority's at the same index",
    },
  },
  "replica/state-check/repair.ts": {
    "state-repaired": { of: ["state repair"], is: "a snapshot of the leader has replaced its corrupt state" },
  },
  "replica/member-runner.ts": {
    "saved-at-end": { of: ["clean restart"], is: "writes a snapshot at shutdown to speed up the next start" },
  },
  "replica/durable-member.ts": {
    "disk-almost-full": {
      of: ["full disk"],
      is: "has no space for the next segment, and rejects writes that grow the data",
    },
    "disk-space-recovered": { of: ["full disk"], is: "disk space is available again, and nothing was lost" },
    "disk-failed": {
      of: [15, "sync error", "read-only disk"],
      is: "stops writing and participating after a disk failure",
    },
  },
  "replica/snapshots/disk-maintenance.ts": {
    "full-leader-hands-over": { of: ["full disk"], is: "a leader with a full disk transfers leadership" },
  },
} as const;
