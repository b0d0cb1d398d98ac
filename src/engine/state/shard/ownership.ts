import { limits } from "../../../base/limits.ts";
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
  /** The highest number of a split or merge that was begun or canceled here. No number is accepted twice. */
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
  /** The merge of this shard into its lower neighbor, unless it was canceled. */
  readonly exporting?: { readonly ticket: number; readonly into: number } | undefined;
  /** The merge of the upper neighbor into this shard that is in progress. */
  readonly importing?: Import | undefined;
  /** Tombstones: for each shard that no longer exists, the shard into which it was merged. */
  readonly merged?: Readonly<Record<number, number>> | undefined;
  /** The shard that was last merged into this one. */
  readonly lastMerged?: number | undefined;
}

/** A merge at its target, which receives the slots up to `last` from `shard`. */
export interface Import {
  readonly ticket: number;
  readonly shard: number;
  readonly last: number;
  /** The sequence number of the next part of the data. */
  readonly next: number;
  /** The approximate number of imported keys. */
  readonly keys: number;
  /** "ready" once the data is complete; "invalid" if some was lost, as by FLUSHALL. */
  readonly status: "copying" | "ready" | "invalid";
  /** The ended sessions of the source's slots. They are added to those of this shard unless the merge is canceled. */
  readonly endedSessions?: Ownership["endedSessions"];
}

/**
 * The part that a shard has in a split:
 *
 *     serving ─PREPARE─► preparing ─FREEZE─► frozen ─RELEASE─► serving              the parent
 *                                              └─FORK─► awaitingRelease ─ADOPT─► serving   the new shard
 *
 * CANCEL returns the parent to `serving`. The source of a merge has the phases of a parent, but ends as `merged`,
 * with an empty range of slots. Its target is always `serving`.
 */
export type ShardPhase = "serving" | "preparing" | "frozen" | "awaitingRelease" | "merged";

export function phaseOf({ split, parent, first, last }: Ownership): ShardPhase {
  if (last < first) return "merged";
  if (parent !== undefined) return "awaitingRelease";
  if (split === undefined) return "serving";
  return split.founders === undefined ? "preparing" : "frozen";
}

/** Whether the shard takes part in a split or merge, and so cannot begin another. */
export function isChanging({ split, parent, exporting, importing }: Ownership): boolean {
  return (split ?? parent ?? exporting ?? importing) !== undefined;
}

/**
 * Whether a session of another shard may be opened in this one as a guest. It may not if it could have been here
 * before, because a write that it made then would be applied again.
 */
export function mayHostSession({ shard, sessionFloor, endedSessions }: Ownership, id: number): boolean {
  const origin = id % limits.shardsMax;
  return id > (sessionFloor ?? id) && origin !== shard && id > (endedSessions?.[origin] ?? 0);
}

/** Returns the higher ID for each shard. */
export function joinEndedSessions(
  a: Ownership["endedSessions"],
  b: Ownership["endedSessions"],
): Ownership["endedSessions"] {
  const joined: Record<string, number> = { ...a };
  for (const [origin, id] of Object.entries(b ?? {})) joined[origin] = Math.max(id, joined[origin] ?? 0);
  return joined;
}

/** A split that moves the slots from `first` on to the new shard `shard`. A merge moves all slots, and has no founders. */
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
