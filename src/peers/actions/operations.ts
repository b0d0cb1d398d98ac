import type { Import } from "../../engine/state/shard/ownership.ts";
import type { Conflict } from "../../engine/state/shard/usage.ts";
import type { MachineMemory } from "./machines.ts";

/** The fields of the action "split". */
export type SplitPlan = {
  /** The number of the split. Each attempt needs one that is higher than all before it in the cluster. */
  readonly ticket: number;
  /** The number and the first slot of the new shard. */
  readonly shard: number;
  readonly first: number;
  /**
   * The IDs of the new shard's members, its preferred leader first. They must join the parent with this ticket
   * (`ClusterLinkConfig.split`).
   */
  readonly members: readonly string[];
  /** Whether the split may discard the history of database 0. */
  readonly isForced?: boolean;
};

/** The result of the actions "split" and "cancel-split". "released" and "canceled" are final. */
export type SplitProgress =
  /** `missing` lists the members that have not joined, or that the parent cannot reach. */
  | { readonly phase: "joining"; readonly missing: readonly string[] }
  | { readonly phase: "copying"; readonly percent: number }
  | { readonly phase: "switching" | "released" }
  /** `isRefused` means that another attempt would fail for the same reason. */
  | { readonly phase: "canceled"; readonly reason: string; readonly isRefused: boolean };

/** The fields of the action "conflicts": the slots of a shard, and the first slots of the shards that would split off. */
export type ConflictQuery = {
  readonly first: number;
  readonly last: number;
  readonly cuts: readonly number[];
};

export type ConflictReply = {
  readonly conflicts: readonly (Omit<Conflict, "atMs"> & { readonly ageMs: number })[];
  /** For how long the member has been serving clients. */
  readonly observedMs: number;
};

/** The result of the action "memory". */
export type ShardMemory = {
  /** The memory of the data, including keys of other shards that await deletion. */
  readonly residentBytes: number;
  /** The data that the shard keeps, and that of a new shard if the request has the field `cut`. */
  readonly keptBytes: number;
  readonly movedBytes: number;
  /** The explicit `maxmemory`, which is 0 for no limit; absent if it follows from the container's limit. */
  readonly maxmemoryBytes?: number | undefined;
  /** Whether the memory of the process comes on top of that limit. */
  readonly excludesProcess?: boolean;
  /** The data that can be added below that limit. */
  readonly freeBytes?: number;
  /** The memory of database 0, and its limit in `maxmemory-databases`, which is 0 if it has none. */
  readonly database?: { readonly usedBytes: number; readonly limitBytes: number };
  /** The memory of the member's machine, provided that it has no supervisor. */
  readonly machine?: MachineMemory;
};

/** The fields of the action "merge". */
export type MergePlan = {
  /** The number of the attempt. It must be higher than those of all earlier splits and merges in the cluster. */
  readonly ticket: number;
  /** The target: the lower neighbor of the shard that executes the action. */
  readonly into: number;
};

/** The result of the actions "merge" and "cancel-merge". "released" means that the target serves the slots. */
export type MergeProgress = Exclude<SplitProgress, { readonly phase: "joining" }>;

/** The fields of the action "import-part". See PART in engine/commands/shard/merge.ts. */
export type ImportPart = {
  readonly ticket: number;
  readonly sequence: number;
  readonly total: number;
  readonly offset: number;
  /** The bytes in base64. */
  readonly data: string;
};

/** The reply to "import-part". It is empty if the import has ended. */
export type ImportPosition = Partial<Pick<Import, "next" | "status">>;

/** The fields of the action "start-rebalance". */
export type RebalanceRequest = {
  readonly drained: readonly string[];
  readonly isForced?: boolean;
  readonly voters?: number | undefined;
};

/** The fields of the action "move-member". */
export type MoveRequest = {
  /** The ID of the new member, which joins as a learner; undefined if a member is only removed. */
  readonly add: string | undefined;
  /** The ID of the voter that it replaces. */
  readonly remove?: string | undefined;
  /** Whether to stop the move. The old member then stays, and the new one is removed unless it is a voter already. */
  readonly undo: boolean;
  /** Whether the move ends with `add` as a learner, instead of promoting it or, with `undo`, removing it. */
  readonly keepsLearner?: boolean;
};

/** The result of the action "move-member". */
export type MoveProgress = {
  readonly phase: "joining" | "copying" | "switching" | "moved" | "undone";
  readonly percent?: number;
};
