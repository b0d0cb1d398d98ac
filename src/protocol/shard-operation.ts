/** A split, merge or rebalance, as SHARD STATUS and the action "operation" of shard 0 report it. */
export type ShardOperation = {
  /** Increases by one with each operation of a cluster. */
  readonly id: number;
  readonly kind: "split" | "merge" | "rebalance";
  readonly state: "running" | "done" | "failed" | "canceled";
  /** What a running operation is doing; "" once it has ended. */
  readonly phase: "joining" | "copying" | "switching" | "removing" | "canceling" | "";
  /** How much of the data has been copied; for a rebalance, over all of its moves. It never decreases. */
  readonly percent: number;
  /** The shard that is being split or merged, or whose member is being moved; -1 between two moves. */
  readonly shard: number;
  /** The shard that a split creates, or the target of a merge; -1 for a rebalance. */
  readonly newShard: number;
  /** The slots that a split or merge moves; -1 for a rebalance. */
  readonly first: number;
  readonly last: number;
  /** The machine that loses a member; "" if a voter is only added, and for a split or merge. */
  readonly from: string;
  /** The machines that get a member, separated by commas; "" if a member is only removed. */
  readonly to: string;
  /** The number of members that a rebalance has moved, added or removed so far. */
  readonly moves: number;
  /** The machines that a rebalance drains, separated by commas; otherwise "". */
  readonly drained: string;
  /** The machines that were drained earlier, and that this split or drain uses again; absent if there are none. */
  readonly reused?: string;
  /** Why the operation has failed, or what it is waiting for; otherwise "". */
  readonly error: string;
};
