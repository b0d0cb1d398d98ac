import type { Binding } from "../log/directory/identity.ts";
import type { Peers } from "../peers/contract.ts";
import type { Config } from "../raft/config.ts";
import type { Configuration } from "../raft/configuration.ts";
import type { WriteTracer } from "./contract.ts";
import type { MemberSettings } from "./pipeline.ts";
import { nodeSessionMs } from "./write/numbering.ts";

export interface DurableOptions {
  readonly fsync: "always" | "interval";
  /**
   * Log growth since the last snapshot that triggers a new one, in bytes. The size of the data counts instead if it is larger. With
   * 0, snapshots are taken only on request.
   */
  readonly snapshotLogBytes: number;
  /** Maximum size of a log segment. The log chooses it by default. */
  readonly segmentBytes?: number;
  /** Time after which a write that is not known to be committed fails with UNKNOWN_OUTCOME. Default: 5 s. */
  readonly writeTimeoutMs?: number;
  /** Voters that must hold a write before it is answered, if that is more than a majority. */
  readonly writeQuorum?: number;
  /**
   * Time without a known leader after which commands that need one are rejected immediately. By default they wait for the write
   * timeout.
   */
  readonly leaderWaitMs?: number;
  /** Minimum interval between two comparisons of the members' data. 0, the default, disables them. */
  readonly stateCheckIntervalMs?: number;
  /** Receives the timings of sampled writes. */
  readonly writeTracer?: WriteTracer | undefined;
  /** The connection to other members. Without it the node runs alone. */
  readonly cluster?: ClusterOptions;
}

export interface ClusterOptions {
  readonly peers: Peers;
  /**
   * The members of a new cluster, each of which writes this configuration as entry 1. With an empty configuration the node waits
   * until a leader adds it. By default the directory names the members, or the node runs alone.
   */
  readonly first?: Configuration;
  /** Called when the log and snapshots were discarded. The node must be restarted to receive its state from the leader. */
  startAgain?(): void;
  /** Called when an entry cannot be applied: the node must exit with this message. Without this callback the error is thrown. */
  exit?(reason: string): void;
  /** Finds a cluster for a directory that belongs to none yet. It may take arbitrarily long. */
  bind?(): Promise<Binding>;
  /** Raft settings that differ from the defaults. */
  readonly raft?: Partial<Config>;
  /** Size of the piece of a snapshot in one message. Default: limits.snapshotPieceBytes. */
  readonly snapshotPieceBytes?: number;
  /** Idle timeout of the session under which this node numbers its batches: see write/numbering.ts. */
  readonly nodeSessionMs?: number;
}

/** Fills in the defaults of the options that govern commands. */
export function settingsOf(options: DurableOptions): MemberSettings {
  return {
    writeQuorum: options.writeQuorum ?? 0,
    writeTimeoutMs: options.writeTimeoutMs ?? 5000,
    leaderWaitMs: options.leaderWaitMs ?? Number.POSITIVE_INFINITY,
    nodeSessionMs: options.cluster?.nodeSessionMs ?? nodeSessionMs,
  };
}
