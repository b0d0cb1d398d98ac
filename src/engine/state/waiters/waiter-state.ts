import { assert } from "../../../base/assert.ts";

/** The number of elements for each key of a blocked command, by the key's argument index. */
export type Shares = ReadonlyMap<number, number>;

/** The command waits for data, and can time out. */
interface Queued {
  readonly name: "queued";
}

/** A state in which a command waits for its member to confirm that the client is connected. */
interface Offer {
  /** The revision at which the elements were reserved, or the command was executed. */
  readonly revision: number;
  readonly confirmation: "pending" | "received";
}

/** Elements are reserved for the command, but are still in their keys. */
export interface Reserved extends Offer {
  readonly name: "reserved";
  readonly shares: Shares;
  /** 1 if this reservation replaces a confirmed one whose key was emptied and filled again. */
  readonly renewals: 0 | 1;
}

/** The command was executed, and its reply is in `HeldReplies`. */
export interface Served extends Offer {
  readonly name: "served";
  /** The argument indexes of the keys that served it. */
  readonly keys: readonly number[];
}

/** The state of a blocked command. It can be removed in any state. */
export type WaiterState = Queued | Reserved | Served;

export const queued: Queued = { name: "queued" };

export function reserved(revision: number, shares: Shares, renewals: 0 | 1 = 0): Reserved {
  return { name: "reserved", revision, confirmation: "pending", shares, renewals };
}

export function served(revision: number, keys: readonly number[]): Served {
  return { name: "served", revision, confirmation: "pending", keys };
}

export function confirmed<State extends Reserved | Served>(state: State): State {
  return { ...state, confirmation: "received" };
}

/** The argument indexes of the keys whose elements are reserved for a command, or were taken by it. */
export function offeredKeys(state: Reserved | Served): readonly number[] {
  return state.name === "served" ? state.keys : [...state.shares.keys()];
}

const successors: Readonly<Record<WaiterState["name"], readonly WaiterState["name"][]>> = {
  queued: ["reserved", "served"],
  reserved: ["queued", "reserved", "served"],
  served: ["queued"],
};

export function assertTransition(from: WaiterState, to: WaiterState): void {
  assert(successors[from.name].includes(to.name), "a blocked command changes to a successor of its state");
}
