import { limits } from "../base/limits.ts";
import type { Binding } from "../log/directory/identity.ts";
import type { Peers } from "../peers/contract.ts";
import type { Config } from "../raft/config.ts";
import type { Configuration } from "../raft/configuration.ts";
import type { WriteTracer } from "./contract.ts";
import type { MemberSettings } from "./request-path.ts";
import { nodeSessionMs } from "./write/batch-sequencer.ts";

export interface DurableOptions {
  readonly fsync: "always" | "interval";
  /**
   * Bytes of log growth that trigger a new snapshot. If the dataset is larger, its size is the threshold
   * instead. 0 disables automatic snapshots.
   */
  readonly snapshotLogBytes: number;
  /** Whether compaction waits for the log archive. */
  readonly isArchived?: boolean;
  /** Maximum size of a log segment in bytes. By default the log chooses it. */
  readonly segmentBytes?: number;
  /** The space reserved for a full disk, in bytes. Defaults to `limits.logBallastBytes`. */
  readonly ballastBytes?: number;
  /** Time after which a write that is not known to be committed fails with UNKNOWN_OUTCOME. Default: 5 s. */
  readonly writeTimeoutMs?: number;
  /** Number of voters that must store a write before it is acknowledged, if more than a majority. */
  readonly writeQuorum?: number;
  /**
   * Time without a known leader after which commands that need one are rejected immediately. By default they wait for the write
   * timeout.
   */
  readonly leaderWaitMs?: number;
  /** Minimum interval between two comparisons of the members' data hashes. 0, the default, disables them. */
  readonly stateCheckIntervalMs?: number;
  /** Receives the timings of sampled writes. */
  readonly writeTracer?: WriteTracer | undefined;
  /** The memory limit of the process, in proportion to which buffers are limited. Default: none. */
  readonly containerBytes?: number;
  /** Cluster networking and membership options. Without them the node runs standalone. */
  readonly cluster?: ClusterOptions;
}

export interface ClusterOptions {
  readonly peers: Peers;
  /**
   * The initial members of a new cluster. Each of them writes this configuration as log entry 1. If it is
   * empty, the node waits until a leader adds it. Default: the members recorded in the data directory, or
   * this node alone.
   */
  readonly first?: Configuration;
  /**
   * Called after this node discarded its log and snapshots because they diverged from the leader's log. The
   * node must be restarted to receive the leader's state.
   */
  startAgain?(): void;
  /** Called when an entry cannot be applied: the node must exit with this message. Without this callback the error is thrown. */
  exit?(reason: string): void;
  /** Called when this node has become a member of a new shard, and `DurableMember.member` is a new object. */
  memberReplaced?(): void;
  /** Discovers the cluster to join if the data directory has none yet. May wait indefinitely. */
  bind?(): Promise<Binding>;
  /** Raft settings that differ from the defaults. */
  readonly raft?: Partial<Config>;
  /** Bytes of snapshot data per message. Default: limits.snapshotPieceBytes. */
  readonly snapshotPieceBytes?: number;
  /** Idle timeout of the session that deduplicates this node's write batches (write/batch-sequencer.ts). */
  readonly nodeSessionMs?: number;
  /** How busy a leader must be to defer commit notices (consensus/commit-notices.ts). */
  readonly busyScoreMin?: number;
}

/** Returns the size limit of a buffer: `bytesMax`, or less in a small container. */
export function bufferLimit(
  { containerBytes = Number.POSITIVE_INFINITY }: Pick<DurableOptions, "containerBytes">,
  bytesMax: number,
): number {
  return Math.min(bytesMax, Math.max(containerBytes * limits.containerBufferShare, 2 * limits.batchBytesMax));
}

/** Returns the quorum, timeout and size settings from `options`, with defaults filled in. */
export function settingsOf(options: DurableOptions): MemberSettings {
  return {
    writeQuorum: options.writeQuorum ?? 0,
    writeTimeoutMs: options.writeTimeoutMs ?? 5000,
    leaderWaitMs: options.leaderWaitMs ?? Number.POSITIVE_INFINITY,
    queueBytesMax: bufferLimit(options, limits.proposalBytesMax),
    nodeSessionMs: options.cluster?.nodeSessionMs ?? nodeSessionMs,
  };
}
