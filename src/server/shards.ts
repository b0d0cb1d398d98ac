import type { ActionArguments, ActionName, ReplyOf, RequestOf } from "../peers/actions/table.ts";
import type { Requirement } from "../protocol/command-observer.ts";
import type { Reply } from "../protocol/reply.ts";
import type { ShardInfo } from "../protocol/shard-map.ts";
import type { CallArgument } from "../replica/caller.ts";

/** A shard that has fewer voters than intended. */
export interface VoterShortage {
  readonly shard: number;
  readonly voters: number;
  readonly intended: number;
}

/** A machine that has read replicas of only some shards. */
export interface PartialReplica {
  readonly machine: string;
  /** For each other shard, the ID that its replica needs, and the client address of a member. */
  readonly missing: readonly {
    readonly shard: number;
    readonly id: string;
    readonly peer: string | undefined;
  }[];
}

/** Keeps the users, settings and functions of all shards equal. src/shards/shared/state implements this. */
export interface SharedState {
  /** At a leader, what has differed from shard 0 for longer than a copy takes, with the cause. */
  readonly differences: readonly { readonly kind: string; readonly cause: string }[];
  /** Executes an internal command at a member of shard 0. */
  callHome(args: readonly CallArgument[]): Promise<Reply>;
  /** If the cluster is sharded, rejects unless all shards confirm that they have reached an engine version. */
  requireInAllShards(requirement: Requirement): Promise<void>;
  /** Copies the users of shard 0 to this member's shard, and waits until this member has them. */
  refreshUsers(): Promise<void>;
  /** Waits until all shards, and all reachable members, have the stored users. Rejects with an error that names those that lack them. */
  spreadUsers(): Promise<void>;
  /** Like `spreadUsers`, for this member's log and the named settings. A shard without a quorum gets them later. */
  spreadSettings(names: readonly string[]): Promise<void>;
  /** Sets `busy-reply-threshold` in the other shards. Rejects if one is unavailable, which then keeps its value. */
  spreadScriptTime(ms: number): Promise<void>;
}

/** Locates the shards of the cluster, and sends requests to them. src/shards/directory.ts implements this. */
export interface ShardDirectory {
  /**
   * All known shards, sorted by first slot. This member's shard is current, and the others are as last
   * reported. A cluster that was never split has one. A merged shard is left out, even at its own members.
   * The map is only a hint: see docs/internals/sharding.md.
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
  ask<Name extends ActionName>(
    shard: number,
    action: Name,
    ...fields: ActionArguments<Name>
  ): Promise<ReplyOf<Name>>;
  /** Executes an action at the member with this peer address. Rejects like `ask`. */
  askMember<Name extends ActionName>(
    peer: string,
    action: Name,
    fields: RequestOf<Name>,
  ): Promise<ReplyOf<Name>>;
}
