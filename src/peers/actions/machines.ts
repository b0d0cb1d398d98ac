import type { ShardMember } from "../../protocol/shard-map.ts";

/** What a supervisor tells the controller: the fields of the action "report". */
export type MachineReport = {
  /** The `id` setting of the machine. */
  readonly id: string;
  /** The peer address that a member of shard 0 has on this machine, whether or not there is one. */
  readonly peer: string;
  /** The `shards` setting of the machine. */
  readonly shards: number;
  /** The number of machines in its `cluster` setting. */
  readonly founders?: number;
  readonly members: readonly MemberReport[];
  readonly memory: MachineMemory;
  /** Whether the machine had no data when its supervisor started. */
  readonly isNew?: boolean;
};

export interface MachineMemory {
  /** The limit of the container, or else the physical memory. */
  readonly bytes: number;
  readonly isContainer: boolean;
  /** The number of parts into which a container's limit is divided. */
  readonly shares: number;
}

/** A member that has a data directory or a process on a machine. */
export interface MemberReport {
  readonly shard: number;
  /** "joining" means that the directory belongs to no cluster yet. */
  readonly state: "joining" | "starting" | "ready";
  /** The ticket of the split for which the directory was created, if any. */
  readonly split?: number | undefined;
  /** The random ID of the directory, once it belongs to a cluster. */
  readonly incarnation?: string | undefined;
  /** The last error of a process that keeps exiting. */
  readonly problem?: string | undefined;
}

/** The controller's reply to a report. */
export type Assignments = {
  readonly cluster: string;
  /** The peer addresses of the members of shard 0. */
  readonly seeds: readonly string[];
  /** The members that the machine should have, but that have not joined their shard yet. */
  readonly joins: readonly Join[];
  /** Set if `joins` may lack a member, because the leader of a shard that lists the machine did not answer. */
  readonly isPartial?: true | undefined;
  /** The tickets in the report whose splits were canceled. Their directories hold only copies. */
  readonly canceled: readonly number[];
  /** The incarnations in the report that are to be erased, because their shards have committed their removal. */
  readonly removed?: readonly string[];
  /** Whether the machine is being drained or has been. */
  readonly isRetiring?: boolean;
  /** The members to which the machine passes its clients while it has no member of shard 0. */
  readonly relayTo?: readonly RelayTarget[] | undefined;
  /** The shards in the report that were merged into others. Their directories are no longer needed. */
  readonly merged?: readonly number[];
  /** The source and the target of the running merge. */
  readonly merging?: { readonly shard: number; readonly into: number } | undefined;
  /** Why the cluster does not add the shards that the `shards` setting asks for; absent unless it has refused. */
  readonly refusal?: string | undefined;
};

export type RelayTarget = Pick<ShardMember, "client" | "peer">;

/** How a new member joins its shard. */
export interface Join {
  readonly shard: number;
  /** The peer address of a member to ask. */
  readonly peer: string;
  /** Whether the member becomes a voter as soon as it has caught up, without waiting for the controller. */
  readonly wantsVote: boolean;
  /** The ticket of the split that will create the shard. `peer` is then a member of the parent. */
  readonly split?: number | undefined;
  /** Set for a member of shard 0 that a rebalance adds. It is erased if it is removed before it becomes a voter. */
  readonly isProvisional?: true;
}
