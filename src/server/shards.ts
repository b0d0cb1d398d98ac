import type { PeerReply } from "../peers/requests.ts";
import type { ShardInfo } from "../protocol/shard-map.ts";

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

/** The commands of one client that were sent to a shard through a link. src/shards/routing implements this. */
export interface Forwarding {
  /** Whether replies are outstanding. No other command of the client may be submitted meanwhile. */
  readonly isBusy: boolean;
  /** The memory of the outstanding commands, and of replies that wait for earlier ones. */
  readonly heldBytes: number;
  /** Continues to read replies, if that was paused because the client did not read its own. */
  resume(): void;
  /** Executes CLIENT UNBLOCK for the blocked command. Resolves with whether it was blocked, or with an error. */
  unblock(isError: boolean): Promise<boolean | string>;
  /** Cancels the blocked command, because the client has disconnected or is about to. */
  leave(): void;
}
