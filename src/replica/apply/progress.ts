import type { EntryId, PlacedConfiguration } from "../../raft/types.ts";

/** The last entry that the engine's state contains, and the configuration as of that entry. */
export interface AppliedState extends EntryId {
  readonly placed: PlacedConfiguration;
}

/** How far this member has applied the log. The apply loop writes it, and the other parts read it. */
export class ApplyProgress {
  /** The last applied entry. */
  applied: EntryId;
  /** The configuration as of the last applied entry, with the index of the entry that set it. */
  placed: PlacedConfiguration;
  /** Every write that any node acknowledged before this time, in monotonic ms, is applied here. */
  freshMs: number = Number.NEGATIVE_INFINITY;

  constructor({ term, index, placed }: AppliedState) {
    this.applied = { term, index };
    this.placed = placed;
  }
}
