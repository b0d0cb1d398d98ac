import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import {
  dataSizeOf,
  evenFirstSlot,
  homeShard,
  ownerOf,
  type ShardInfo,
  type Tombstones,
} from "../../protocol/shard-map.ts";
import { machineOf, memberIdOf } from "./reports.ts";
import type { Move, Vacated } from "./state.ts";

type ShardMap = readonly ShardInfo[];

/** A shard to split, and the first slot of the new shard. */
export interface Cut {
  readonly parent: ShardInfo;
  readonly first: number;
}

/** A rebalance adds voters to a shard until it has this many, the fewest that tolerate a failure. */
export const votersMin = 3;

/** Returns the machines that run the voters of a shard. */
export function votersOf({ shard, members }: ShardInfo): string[] {
  return members.filter(({ isVoter }) => isVoter).map(({ id }) => machineOf(id, shard));
}

/**
 * Returns the cut that an operator has asked for: by default of the shard that owns `slot`, or else of the largest
 * one, in the middle of its slots. Throws KvorumError if it is impossible.
 */
export function requestedCut(map: ShardMap, shard: number | undefined, slot: number | undefined): Cut {
  const implied = slot === undefined ? largestOf(map) : ownerOf(map, slot);
  const parent = shard === undefined ? implied : map.find((one) => one.shard === shard);
  if (parent === undefined) throw new KvorumError("ERR", `there is no shard ${shard}`);
  const { first, last } = parent;
  if (first === last)
    throw new KvorumError(
      "ERR",
      `shard ${parent.shard} has only the slot ${first}, and a slot cannot be split`,
    );
  if (slot !== undefined && (slot <= first || slot > last))
    throw new KvorumError(
      "ERR",
      `shard ${parent.shard} has the slots ${first} to ${last}: the new shard must begin at a slot from ${first + 1} to ${last}`,
    );
  return { parent, first: slot ?? middleOf(parent) };
}

/**
 * Returns the next cut on the way to `count` shards. They get even ranges if the existing boundaries allow that.
 * Otherwise the widest range is halved.
 */
export function growthCut(map: ShardMap, count: number): Cut {
  const even = Array.from({ length: count }, (_, at) => evenFirstSlot(at, count));
  if (map.every(({ first }) => even.includes(first))) {
    const first = even.find((slot) => map.every((one) => one.first !== slot))!;
    return { parent: ownerOf(map, first)!, first };
  }
  const parent = map.toSorted((a, b) => widthOf(b) - widthOf(a))[0]!;
  return { parent, first: middleOf(parent) };
}

/**
 * Chooses the machines for a new shard: as many as its parent has voters, and those with the fewest members. They are
 * sorted by their number of leaders, since the first one will lead. If `available` has too few, the parent's voters fill up the list.
 */
export function machinesForSplit(map: ShardMap, parent: ShardInfo, available: readonly string[]): string[] {
  const voters = votersOf(parent);
  if (available.length < voters.length)
    return [...new Set([...available, ...voters])].slice(0, voters.length);
  const cost = (machine: string): number => 2 * membersOn(map, machine) + Number(!voters.includes(machine));
  return available
    .toSorted((a, b) => cost(a) - cost(b))
    .slice(0, voters.length)
    .sort((a, b) => leadersOn(map, a) - leadersOn(map, b));
}

/**
 * Returns the number for a new shard. Throws KvorumError if there is none left. After a restore, `lastShard` may
 * be below a merged shard, because the backup of shard 0 may be older than the others.
 */
export function nextShardNumber(map: ShardMap, lastShard: number, merged: Tombstones = {}): number {
  const shard = Math.max(lastShard, ...map.map((one) => one.shard), ...Object.keys(merged).map(Number)) + 1;
  if (shard < limits.shardsMax) return shard;
  if (map.length >= limits.shardsMax)
    throw new KvorumError("ERR", `the cluster has reached the limit of ${limits.shardsMax} shards`);
  throw new KvorumError(
    "ERR",
    `all ${limits.shardsMax} shard numbers have been used, and those of merged shards are not reused: to split again, copy the data to a new cluster with kvorum import`,
  );
}

/**
 * Returns the next step of a rebalance; undefined if none is left. A member of shard 0 moves only off a drained
 * machine (last), because clients are configured with its ports.
 * Throws KvorumError if a required voter has no replacement.
 */
export function nextMove(
  map: ShardMap,
  available: readonly string[],
  drained: readonly string[],
  intendedVoters: number,
  vacated: readonly Vacated[] = [],
  standbys: readonly string[] = [],
): Move | undefined {
  const machines = available
    .filter((machine) => !drained.includes(machine))
    .sort((a, b) => membersOn(map, a) - membersOn(map, b));
  const movable = map.filter(({ shard }) => shard !== homeShard).sort((a, b) => a.bytes - b.bytes);
  // Replacing the members that are down first keeps the majority of each shard as large as possible.
  const leaving = drained.toSorted((a, b) => Number(available.includes(a)) - Number(available.includes(b)));
  const home = map.find(({ shard }) => shard === homeShard)!;
  const promotable = machines.filter((id) => standbys.includes(id) && !votersOf(home).includes(id));
  const candidatesFor = (info: ShardInfo): string[] => [
    ...(info === home ? promotable : []),
    ...machines.filter((machine) => !hasMember(info, machine)),
  ];
  for (const info of [...movable, home])
    for (const from of leaving.filter((machine) => hasMember(info, machine))) {
      const voters = votersOf(info);
      const others = voters.filter((machine) => machine !== from).length;
      // A learner needs no replacement, and neither does the extra voter of a canceled move.
      if (others === intendedVoters || others === voters.length) return { shard: info.shard, from };
      const [to] = candidatesFor(info);
      if (to !== undefined || others >= Math.min(votersMin, intendedVoters))
        return { shard: info.shard, to, from };
      const alternative = others > 0 ? `, or accept fewer voters with --voters ${others}` : "";
      throw new KvorumError(
        "ERR",
        `no other machine can take the member of shard ${info.shard} from ${from}: add a machine first${alternative}`,
      );
    }
  for (const info of map) {
    const { length } = votersOf(info);
    const free = candidatesFor(info);
    // Two voters tolerate no failure either, and are down twice as often as one.
    const wanted = Math.max(intendedVoters, length + free.length >= votersMin ? votersMin : 0);
    if (length < wanted && free.length > 0) return { shard: info.shard, to: free[0]! };
  }
  // Both a returning machine and its replacement may have clients, so both get a member, but only one of them votes.
  for (const { id, wasVoter, isReplaced = false } of drained.length === 0 ? vacated : [])
    if (wasVoter && machines.includes(id) && !hasMember(home, id))
      return { shard: homeShard, to: id, isLearner: isReplaced };
  for (const to of machines)
    for (const from of machines.toReversed()) {
      if (membersOn(map, from) - membersOn(map, to) < 2) break;
      const info = movable.find((one) => votersOf(one).includes(from) && !hasMember(one, to));
      if (info !== undefined) return { shard: info.shard, to, from };
    }
  return undefined;
}

/** Returns the moves of a whole rebalance. Throws KvorumError if a machine cannot be drained. */
export function allMoves(
  start: ShardMap,
  available: readonly string[],
  drained: readonly string[],
  intendedVoters: number,
  vacated: readonly Vacated[] = [],
  standbys: readonly string[] = [],
): Move[] {
  const moves: Move[] = [];
  for (let map = start; ;) {
    const move = nextMove(map, available, drained, intendedVoters, vacated, standbys);
    if (move === undefined) return moves;
    moves.push(move);
    map = afterMove(map, move);
  }
}

/** Returns the number of voters for a rebalance that specifies none. Shards may have grown since `intended` was stored. */
export function defaultVoters(map: ShardMap, intended: number): number {
  return map.some((info) => votersOf(info).length >= votersMin) ? Math.max(intended, votersMin) : intended;
}

/** Returns the intended number of voters once a rebalance is done. A drain without a replacement lowers it. */
export function votersAfterRebalance(map: ShardMap, intended: number, hasDrained: boolean): number {
  const fewest = Math.min(...map.map((info) => votersOf(info).length));
  if (fewest < votersMin) return intended;
  return Math.max(votersMin, hasDrained ? Math.min(fewest, intended) : intended);
}

export function afterMove<T extends ShardInfo>(map: readonly T[], { shard, to, from, isLearner }: Move): T[] {
  return map.map((info) => {
    if (info.shard !== shard) return info;
    const members = info.members.filter(({ id }) => ![from, to].includes(machineOf(id, shard)));
    if (to !== undefined)
      members.push({ id: memberIdOf(to, shard), isVoter: !isLearner, client: "", peer: "" });
    return { ...info, members };
  });
}

/**
 * Returns a leadership transfer that makes the numbers of leaders more even; undefined if there is none.
 *
 * It searches for the shortest chain of transfers from one machine to another that has at least two leaders
 * fewer, and returns its last link. Each transfer shortens or completes such a chain, so they come to an end.
 */
export function nextTransfer(
  map: ShardMap,
  mayLead: (machine: string, info: ShardInfo) => boolean,
): { readonly shard: number; readonly to: string } | undefined {
  const ledBy = new Map<string, ShardInfo[]>();
  // Shard 0 comes last, because its transfer also moves the controller.
  for (const info of map.toSorted((a, b) => b.shard - a.shard)) {
    const machine = machineOf(info.leader, info.shard);
    if (info.leader !== "") ledBy.set(machine, [...(ledBy.get(machine) ?? []), info]);
  }
  const countOf = (machine: string): number => ledBy.get(machine)?.length ?? 0;
  for (const count of [...new Set([...ledBy.keys()].map(countOf))].sort((a, b) => b - a)) {
    const reached = new Set([...ledBy.keys()].filter((machine) => countOf(machine) === count));
    // A Set also iterates over the elements that are added meanwhile, so this is a breadth-first search.
    for (const from of reached)
      for (const info of ledBy.get(from) ?? [])
        for (const to of votersOf(info).sort((a, b) => countOf(a) - countOf(b))) {
          if (!mayLead(to, info)) continue;
          if (countOf(to) <= count - 2) return { shard: info.shard, to };
          if (countOf(to) === count - 1) reached.add(to);
        }
  }
  return undefined;
}

/** Returns the shard with the most data. Sizes are compared in MiB, since they may be estimates. */
function largestOf(map: ShardMap): ShardInfo {
  const mebibytesOf = (info: ShardInfo): number => Math.floor(dataSizeOf(info) / 2 ** 20);
  return map
    .filter((info) => widthOf(info) > 1)
    .sort((a, b) => mebibytesOf(b) - mebibytesOf(a) || b.keys - a.keys || widthOf(b) - widthOf(a))[0]!;
}

function widthOf({ first, last }: ShardInfo): number {
  return last - first + 1;
}

function middleOf({ first, last }: ShardInfo): number {
  return Math.ceil((first + last) / 2);
}

export function hasMember({ shard, members }: ShardInfo, machine: string): boolean {
  return members.some(({ id }) => machineOf(id, shard) === machine);
}

function leadersOn(map: ShardMap, machine: string): number {
  return map.filter(({ shard, leader }) => machineOf(leader, shard) === machine).length;
}

export function membersOn(map: ShardMap, machine: string): number {
  return map.filter((info) => hasMember(info, machine)).length;
}
