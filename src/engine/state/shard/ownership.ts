import { slotCount } from "../../../protocol/key-slot.ts";
import { homeShard, isShardLocation, type ShardLocation } from "../../../protocol/shard-map.ts";

/** The replicated facts about the slots of one shard. They are stored as JSON in one row. */
export interface Ownership {
  readonly shard: number;
  /** The range of slots that the shard owns, including those that a split has frozen. */
  readonly first: number;
  readonly last: number;
  /** The number of the split that created the shard; 0 if none did. */
  readonly ticket: number;
  /** The highest number of a split that was begun or canceled here. No number is accepted twice. */
  readonly lastTicket: number;
  /** The split of this shard that is in progress. */
  readonly split?: Split | undefined;
  /** In a new shard, the number of its parent, until the parent has released the slots. */
  readonly parent?: number | undefined;
  /** The hash at which the deletion of other shards' keys continues; absent if there are no such keys. */
  readonly sweepAt?: number | undefined;
  /** The revision at the cluster's first split. Later session IDs encode their shard. Absent before it. */
  readonly sessionFloor?: number | undefined;
  /** By shard, the highest ID of its sessions that has ended here. No lower ID becomes a guest session. */
  readonly endedSessions?: Readonly<Record<number, number>> | undefined;
}

/**
 * The part that a shard has in a split:
 *
 *     serving ─PREPARE─► preparing ─FREEZE─► frozen ─RELEASE─► serving              the parent
 *                                              └─FORK─► awaitingRelease ─ADOPT─► serving   the new shard
 *
 * CANCEL returns the parent to `serving`.
 */
export type ShardPhase = "serving" | "preparing" | "frozen" | "awaitingRelease";

export function phaseOf({ split, parent }: Ownership): ShardPhase {
  if (parent !== undefined) return "awaitingRelease";
  if (split === undefined) return "serving";
  return split.founders === undefined ? "preparing" : "frozen";
}

/** A split that moves the slots from `first` on to the new shard `shard`. */
export interface Split {
  readonly ticket: number;
  readonly shard: number;
  readonly first: number;
  /** The learners that form the new shard, in the order in which they campaign. Present once the slots are frozen. */
  readonly founders?: readonly Founder[] | undefined;
  /** The addresses of the new shard. Present once the slots are frozen. */
  readonly location?: ShardLocation | undefined;
}

/** A first member of a new shard. `about` is its metadata in the Raft configuration. */
export interface Founder {
  readonly id: string;
  readonly about: string;
}

/** The argument of KVORUM SHARD FREEZE. */
export interface Freeze {
  readonly founders: readonly Founder[];
  readonly parent: ShardLocation;
  readonly child: ShardLocation;
}

/** The ownership of a cluster that was never split. */
export const unsplit: Ownership = {
  shard: homeShard,
  first: 0,
  last: slotCount - 1,
  ticket: 0,
  lastTicket: 0,
};

/** Parses JSON. Returns undefined if it is invalid or `isValid` rejects it. */
export function parseJson<Value>(
  text: string,
  isValid: (value: unknown) => value is Value,
): Value | undefined {
  try {
    const value: unknown = JSON.parse(text);
    return isValid(value) ? value : undefined;
  } catch {
    return undefined;
  }
}

export function isFreeze(value: unknown): value is Freeze {
  const { founders, parent, child } = Object(value) as Record<string, unknown>;
  return (
    Array.isArray(founders) &&
    founders.length > 0 &&
    founders.every((one) => typeof one?.id === "string" && typeof one.about === "string") &&
    isShardLocation(parent) &&
    isShardLocation(child)
  );
}
