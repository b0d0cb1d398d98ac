import { slotCount } from "./key-slot.ts";

/** The shard that an unsplit cluster consists of. It keeps databases 1 to 15 and coordinates splits. */
export const homeShard = 0;

/** A member of a shard. Addresses are HOST:PORT. */
export interface ShardMember {
  readonly id: string;
  readonly isVoter: boolean;
  readonly client: string;
  /** The address for Redis Cluster clients, if the member has a separate one. */
  readonly clusterClient?: string;
  readonly peer: string;
  /** The address of the dashboard and metrics, if enabled. */
  readonly http?: string;
}

/** Which slots a shard owns, and where to find it. */
export interface ShardLocation {
  readonly shard: number;
  /** The first slot of the shard, which never changes. The shard owns all slots up to the next shard's first. */
  readonly first: number;
  /** The number of the split that created the shard; 0 if none did. */
  readonly ticket: number;
  readonly members: readonly ShardMember[];
}

/** What one member of a shard reports about it. */
export interface ShardInfo extends ShardLocation {
  /** The last slot of the shard. */
  readonly last: number;
  readonly term: number;
  /** The ID of the leader; "" if none is known. */
  readonly leader: string;
  /** The number of keys in all databases. */
  readonly keys: number;
  /** The memory that is allocated for the data, including free space. It differs between members. */
  readonly bytes: number;
  /** The size of the keys and values. */
  readonly usedBytes?: number;
  /** The commands per second at the member that reported. */
  readonly commandsPerSecond: number;
  /** False if no member answered the last request. The other fields are then the last known values. */
  readonly isReachable: boolean;
}

/** Returns the size by which shards are listed and compared. */
export function dataSizeOf({ usedBytes, bytes }: ShardInfo): number {
  return usedBytes ?? bytes;
}

/** For each shard that was merged, the shard that took its slots. The number of a merged shard is never reused. */
export type Tombstones = Readonly<Record<number, number>>;

/** Returns the shard that has taken over the data and sessions of `shard`; `shard` itself unless it was merged. */
export function successorOf(merged: Tombstones | undefined, shard: number): number {
  const into = merged?.[shard];
  return into === undefined ? shard : successorOf(merged, into);
}

/** Returns the shard that owns a slot. `shards` is sorted by first slot. Returns undefined if it is empty. */
export function ownerOf<Shard extends Pick<ShardLocation, "first">>(
  shards: readonly Shard[],
  slot: number,
): Shard | undefined {
  let low = 0;
  for (let high = shards.length; high - low > 1;) {
    const middle = (low + high) >>> 1;
    if (shards[middle]!.first <= slot) low = middle;
    else high = middle;
  }
  return shards[low];
}

/** Returns the last slot of `shards[at]`. `shards` is sorted by first slot. */
export function lastSlotOf(shards: readonly Pick<ShardLocation, "first">[], at: number): number {
  return (shards[at + 1]?.first ?? slotCount) - 1;
}

/** Returns the first slot of shard number `shard`, if `count` shards divide the slots evenly. */
export function evenFirstSlot(shard: number, count: number): number {
  return Math.round((shard * slotCount) / count);
}

export function isShardLocation(value: unknown): value is ShardLocation {
  const { shard, first, ticket, members } = Object(value) as Record<string, unknown>;
  return (
    [shard, first, ticket].every((number) => Number.isSafeInteger(number) && (number as number) >= 0) &&
    (first as number) < slotCount &&
    Array.isArray(members) &&
    members.every(isShardMember)
  );
}

function isShardMember(value: unknown): value is ShardMember {
  const {
    id,
    isVoter,
    client,
    peer,
    http = "",
    clusterClient = "",
  } = Object(value) as Record<string, unknown>;
  return (
    typeof isVoter === "boolean" &&
    [id, client, peer, http, clusterClient].every((text) => typeof text === "string")
  );
}
