import type { Change } from "../../src/raft/configuration.ts";
import type { NodeId } from "../../src/raft/types.ts";

/**
 * The condition of a node's disk: `full` accepts no more bytes, `failing` fails every write and sync, `hung`
 * completes nothing until it is fine again, and `slow` delays every call.
 */
export type DiskState = "fine" | "full" | "failing" | "hung" | "slow";

/** A control message from the run to a node's process. */
export type Order =
  | { readonly type: "disk"; readonly state: DiskState }
  /** Makes the wall clock jump. */
  | { readonly type: "clock"; readonly jumpMs: number }
  /** Requests the node's report. The hash takes time proportional to the size of the state. */
  | { readonly type: "state"; readonly hashes: boolean }
  | { readonly type: "change"; readonly change: Change }
  | { readonly type: "transfer"; readonly to: NodeId };

export type Numbered = Order & { readonly number: number };

/** The result of an order. */
export type Answer = { readonly number: number } & (
  | { readonly error: string }
  | { readonly state: NodeState | undefined }
);

/** The status of a node at one moment. There is none while the node is starting. */
export interface NodeState {
  readonly role: string;
  readonly term: number;
  readonly leader: NodeId | undefined;
  readonly applied: number;
  /** The hash of the applied state, or empty if it was not requested. */
  readonly hash: string;
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
}
