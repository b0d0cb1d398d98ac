import type { PeerReply } from "../peers/requests.ts";
import type { ShardInfo } from "../protocol/shard-map.ts";

/** A shard that has fewer voters than intended. */
export interface VoterShortage {
  readonly shard: number;
  readonly voters: number;
  readonly intended: number;
}

/** The shards of the cluster, as the server sees them. src/shards implements this. */
export interface Shards {
  /**
   * All known shards, sorted by first slot. This member's shard is current, and the others are as last
   * reported. A cluster that was never split has one. The map is only a hint: see docs/internals/sharding.md.
   */
  readonly map: readonly ShardInfo[];
  /** Whether `map` can be trusted: false while this member is loading, or its new shard does not have its slots yet. */
  readonly isCurrent: boolean;
  /** Asks one shard, by default all, for its state and its view of the others. Never rejects. */
  refresh(shard?: number): Promise<void>;
  /**
   * Executes an action at a member of a shard, which may be this one. Actions are idempotent, because a slow
   * member makes the next one execute it too. Rejects with KvorumError if it is refused or no member answers.
   */
  ask(shard: number, action: string, fields?: PeerReply): Promise<PeerReply>;
}
