import { KvorumError } from "../../base/errors.ts";
import type { ShardOperation } from "../../protocol/shard-operation.ts";
import { catchUp } from "../../replica/caller.ts";
import type { ShardParts } from "../parts.ts";

/** The controller's replicated state. Each step of an operation is stored before it is taken. */
export interface ControlState {
  readonly lastTicket: number;
  /** The highest number of a shard that a split has created. */
  readonly lastShard: number;
  /** The tickets of the most recent canceled splits. */
  readonly canceled: readonly number[];
  /** The most recent moves that were undone. Their new members may still join, since a request can be delayed. */
  readonly undone?: readonly { readonly shard: number; readonly to: string }[] | undefined;
  /** The value of the `shards` setting whose automatic splits an operator has canceled. */
  readonly declinedShards?: number | undefined;
  /** The machines that were drained. They get members only in a rebalance without a drain, or as a last resort. */
  readonly retired?: readonly string[] | undefined;
  readonly vacated?: readonly Vacated[] | undefined;
  /** The replaced machines that have returned to shard 0 as learners. Unlike read replicas, they may be promoted. */
  readonly standbys?: readonly string[] | undefined;
  /** The number of voters that each shard should have at least; absent before the first operation. */
  readonly voters?: number | undefined;
  /** The highest number of shards, existing or configured, that a merge has reduced. `shards` must exceed it to add any. */
  readonly mergedShards?: number | undefined;
  /** The running operation, or else the last one. */
  readonly operation?: Operation | undefined;
}

/** A machine whose member of shard 0 a drain is moving or has moved. Clients may be configured with its address. */
export interface Vacated {
  readonly id: string;
  /** If set, the machine gets a member of shard 0 when a rebalance uses it again. */
  readonly wasVoter: boolean;
  /** Whether another machine has its vote, so that it returns as a learner. */
  readonly isReplaced?: boolean;
}

export type Operation = SplitOperation | MergeOperation | RebalanceOperation;

interface OperationBase {
  readonly id: number;
  /** Identifies the request that started the operation, so that a duplicate starts no second one. */
  readonly token: string;
  /** The cluster ID. A backup may contain a running operation, which the restored cluster must not resume. */
  readonly cluster: string;
  readonly state: ShardOperation["state"];
  /** Set once the operation is being undone: the state in which it will end. */
  readonly ending?: "failed" | "canceled" | undefined;
  readonly error?: string | undefined;
  /** The retired machines that a split or drain uses, because the others do not suffice. */
  readonly reused?: readonly string[];
}

export interface SplitOperation extends OperationBase {
  readonly kind: "split";
  readonly parent: number;
  readonly shard: number;
  readonly first: number;
  readonly last: number;
  /** The machines that run the members of the new shard. */
  readonly machines: readonly string[];
  /** The ticket of the current attempt. */
  readonly ticket: number;
  readonly attempts: number;
  /** The value of the `shards` setting that has caused the split; absent if an operator has requested it. */
  readonly wantedShards?: number | undefined;
  /** Set unless the split was forced. It is then undone if the data outgrows the memory. */
  readonly isChecked?: boolean;
}

export interface MergeOperation extends OperationBase {
  readonly kind: "merge";
  /** The source, with its slots and the peer addresses of its members. */
  readonly shard: number;
  readonly first: number;
  readonly last: number;
  readonly peers: readonly string[];
  /** The target, which is the source's lower neighbor. */
  readonly into: number;
  /** The number of shards before the merge, or the `shards` setting if that was higher. */
  readonly shards: number;
  /** The ticket of the current attempt. */
  readonly ticket: number;
  readonly attempts: number;
  /** "redirecting" lasts from when the target serves the slots until all shards have stored the tombstone. */
  readonly stage: "copying" | "redirecting" | "erasing";
}

export interface RebalanceOperation extends OperationBase {
  readonly kind: "rebalance";
  /** The machines that must end up without members. */
  readonly drained: readonly string[];
  /** The machines that were available at the start. A new leader waits for their reports. */
  readonly targets?: readonly string[];
  /** Set unless the rebalance was forced. It then fails before a move for which the memory does not suffice. */
  readonly isChecked?: boolean;
  /** The number of moves that was expected at the start. */
  readonly plannedMoves?: number;
  readonly move?: Move | undefined;
  /** The number of completed moves. */
  readonly moves: number;
}

/** Adds a voter of a shard on the machine `to`, then removes the one on the machine `from`. Either may be absent. */
export interface Move {
  readonly shard: number;
  readonly to?: string | undefined;
  readonly from?: string | undefined;
  /** If set, the new member is not promoted. */
  readonly isLearner?: boolean;
}

const recordName = "control";
const initial: ControlState = { lastTicket: 0, lastShard: 0, canceled: [] };

/** Reads and changes the controller's record in shard 0. */
export class ControlRecord {
  readonly #parts: ShardParts;
  /** The text from which each state was parsed. */
  readonly #texts = new WeakMap<ControlState, string>();
  #syncedTerm: number | undefined;

  constructor(parts: ShardParts) {
    this.#parts = parts;
  }

  /** Whether this member has applied the changes of all earlier leaders. */
  get isSynced(): boolean {
    return this.#syncedTerm === this.#parts.server.replica.status?.term;
  }

  /** Waits until `read` includes every change that was committed before the call. Rejects with CLUSTERDOWN. */
  async sync(): Promise<void> {
    const { replica } = this.#parts.server;
    const term = replica.status?.term;
    if ((await catchUp(replica)) !== "")
      throw new KvorumError("CLUSTERDOWN", "the leader of shard 0 is not ready, try again");
    this.#syncedTerm = term;
  }

  read(): ControlState {
    const text = this.#parts.own.state.record(recordName);
    const stored: ControlState = text === "" ? { ...initial } : JSON.parse(text);
    const { operation } = stored;
    const isRestored = operation !== undefined && operation.cluster !== this.#parts.network.self.cluster;
    const state = isRestored ? afterRestore(stored, operation) : stored;
    this.#texts.set(state, text);
    return state;
  }

  /** Stores changes to a state that `read` has returned. Rejects with BUSY if the record has changed since. */
  async update(state: ControlState, changes: Partial<ControlState>): Promise<void> {
    const text = JSON.stringify({ ...state, ...changes });
    if (!(await this.#parts.own.change("RECORD", recordName, this.#texts.get(state)!, text)))
      throw new KvorumError("BUSY", "another request has just changed the operation; try again");
  }
}

/** A restored cluster resumes no operation, and its machines may have the IDs of retired ones. */
function afterRestore(stored: ControlState, last: Operation): ControlState {
  const error = "the cluster was restored from a backup during the operation";
  const operation: Operation = last.state === "running" ? { ...last, state: "failed", error } : last;
  return { ...stored, operation, retired: undefined, vacated: undefined, standbys: undefined };
}

/** Returns the operation in progress, if there is one. */
export function runningOf({ operation }: ControlState): Operation | undefined {
  return operation?.state === "running" ? operation : undefined;
}
