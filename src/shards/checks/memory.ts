import { limits } from "../../base/limits.ts";
import type { MachineMemory } from "../../peers/actions/machines.ts";
import type { ShardMemory } from "../../peers/actions/operations.ts";
import { homeShard, type ShardInfo } from "../../protocol/shard-map.ts";
import { refusalOf } from "../../protocol/split-report.ts";
import { defaultMaxmemoryFor, memberShareOf } from "../../server/memory/container.ts";
import type { Machines } from "../control/machines.ts";
import type { Pair } from "../control/merge.ts";
import { afterMove, type Cut, hasMember, membersOn, votersOf } from "../control/placement.ts";
import type { Move, SplitOperation } from "../control/state.ts";
import { reservedShare } from "../merge-target.ts";
import type { ShardParts } from "../parts.ts";
import { askMember, type Findings } from "./commands.ts";

/** What an operation does to the members of one machine. */
export interface MemoryChange {
  /** The data of each process while the copy exists. */
  readonly during: readonly number[];
  /** The members that get more data or a smaller share, as they are afterwards. */
  readonly after: readonly Pick<ShardMemory, "keptBytes" | "maxmemoryBytes" | "excludesProcess">[];
  /** The number of shares into which the memory is then divided. */
  readonly shares: number;
}

/** The factor on the data for buffers and garbage during a copy. Half of this margin is for data that is written meanwhile. */
const copyFactor = 1.25;
const copyFactorMin = 1.125;
/** The factor for gaps between records, and for the error of the measurement. */
const gapFactor = 1.1;

/** Checks the memory of the machines `ids`, each of which gets a member of the new shard. */
export async function checkSplitMemory(
  parts: ShardParts,
  machines: Machines,
  { parent, first }: Cut,
  ids: readonly string[],
): Promise<Findings> {
  const shards = await measure(parts, { parent, first });
  const copy = shards.find(({ shard }) => shard === parent.shard)!;
  const notes = [
    `Shard ${parent.shard} keeps about ${mib(copy.keptBytes)}, and the new shard gets about ${mib(copy.movedBytes)}`,
  ];
  const sorted = ids.toSorted();
  const memories = await Promise.all(
    sorted.map((id) => machines.get(id)?.memory ?? askMachineMemory(parts, id)),
  );
  const problems = sorted.flatMap((id, at) => {
    const memory = memories[at];
    if (memory === undefined) {
      notes.push(`The memory of ${id} was not checked, because it has not reported it`);
      return [];
    }
    const present = shards.filter((info) => hasMember(info, id));
    const during = [...present, copy].map(({ residentBytes }) => residentBytes);
    const after = [...present, { ...copy, keptBytes: copy.movedBytes }];
    notes.push(peakNote(id, memory, during));
    return memoryProblems(id, memory, { during, after, shares: Math.max(memory.shares, after.length) });
  });
  return { problems, notes };
}

/** Returns the memory of a machine without a supervisor, from its member of shard 0; undefined if that does not reply. */
async function askMachineMemory(parts: ShardParts, id: string): Promise<MachineMemory | undefined> {
  const member = parts.own.info.members.find((one) => one.id === id);
  return member && (await askMember(parts, { ...member, shard: homeShard }, "memory", {}))?.machine;
}

/**
 * Describes the expected peak with members of `limits.busyMemberBytes`. A copy is refused only if it does not fit with
 * the smaller `limits.programBytesMax` either, because it can succeed under a light load.
 */
function peakNote(id: string, { bytes }: MachineMemory, during: readonly number[]): string {
  const peakBytes = peakOf(during, copyFactor, limits.busyMemberBytes);
  const note = `${id} needs about ${mib(peakBytes)} of its ${mib(bytes)} of memory during the split`;
  return peakBytes > bytes ? `Warning: ${note}, and may run out under load` : note;
}

/** Throws KvorumError unless the target of a merge, and each of its machines, has memory for the source's data. */
export async function checkMergeMemory(parts: ShardParts, machines: Machines, pair: Pair): Promise<void> {
  const shards = await measure(parts);
  const source = shards.find(({ shard }) => shard === pair.source.shard)!;
  const target = shards.find(({ shard }) => shard === pair.target.shard)!;
  const { maxmemoryBytes = 0, freeBytes = 0 } = target;
  const added = source.keptBytes;
  const problems = machines.available.flatMap((id) => {
    const memory = machines.get(id)?.memory;
    if (memory === undefined || !hasMember(target, id)) return [];
    const present = shards.filter((info) => hasMember(info, id));
    const during = present.map((info) => info.residentBytes + (info === target ? added : 0));
    const after = [{ ...target, keptBytes: target.keptBytes + added }];
    return memoryProblems(id, memory, {
      during,
      after,
      shares: present.includes(source) ? present.length - 1 : memory.shares,
    });
  });
  const neededBytes =
    (maxmemoryBytes - freeBytes + gapFactor * added + limits.mergePartBytes) / (1 - reservedShare);
  if (maxmemoryBytes > 0 && neededBytes > maxmemoryBytes)
    problems.push(
      `The data of both shards does not fit into the maxmemory of shard ${target.shard}. Raise it to ${mib(neededBytes)}, or delete keys`,
    );
  const { usedBytes = 0, limitBytes = 0 } = target.database ?? {};
  const databaseBytes =
    (usedBytes + (source.database?.usedBytes ?? added) + limits.mergePartBytes) / (1 - reservedShare);
  if (limitBytes > 0 && databaseBytes > limitBytes)
    problems.push(
      `The keys of both shards do not fit into the limit of database 0. Raise it to ${mib(databaseBytes)} in maxmemory-databases, or delete keys`,
    );
  if (problems.length > 0) throw refusalOf("merge", problems);
}

/**
 * Returns why a machine has no memory for a member that `moves` add to `map`; nothing if all of them fit. Shares are
 * not checked once the rebalance is `running`, since each move changes them.
 */
export async function checkMoveMemory(
  parts: ShardParts,
  machines: Pick<Machines, "get">,
  map: readonly ShardInfo[],
  moves: readonly Move[],
  running?: { readonly drained: readonly string[] },
): Promise<string[]> {
  if (moves.every(({ to }) => to === undefined)) return [];
  let shards = await measure(parts, undefined, map);
  const before = shards;
  const bytesOf = (id: string): number => machines.get(id)?.memory?.bytes ?? Number.POSITIVE_INFINITY;
  for (const move of moves) {
    shards = afterMove(shards, move);
    const id = move.to ?? "";
    const memory = machines.get(id)?.memory;
    if (memory === undefined) continue;
    const present = shards.filter((info) => hasMember(info, id));
    const shares = Math.max(memory.shares, present.length);
    const hasNoLargerShare = (other: string): boolean =>
      bytesOf(other) / membersOn(before, other) <= memory.bytes / shares;
    // Skip a shard whose share of memory does not shrink. It fits, even if it is a full cache.
    const after = before.filter(
      (info) =>
        running === undefined &&
        present.some(({ shard }) => shard === info.shard) &&
        !votersOf(info).some(hasNoLargerShare),
    );
    // A machine that runs the same shards proves that they fit. One that is being drained has lost some of them.
    const isProof = (other: string): boolean =>
      bytesOf(other) <= memory.bytes &&
      (running?.drained.includes(other) ||
        before.every((info, at) => hasMember(info, other) || !hasMember(shards[at]!, id)));
    const isProven = votersOf(before.find(({ shard }) => shard === move.shard)!).some(isProof);
    const problems = memoryProblems(id, memory, {
      during: isProven ? [] : present.map(({ keptBytes }) => keptBytes),
      after,
      shares,
    });
    if (problems.length > 0) return problems;
  }
  return [];
}

/** Returns why a split must be undone because the data has grown since its check; undefined if it still fits. */
export function splitOverrun(
  map: readonly ShardInfo[],
  machines: Pick<Machines, "get">,
  split: Pick<SplitOperation, "parent" | "shard" | "machines">,
): string | undefined {
  if (map.some(({ shard }) => shard === split.shard)) return undefined;
  const copy = map.filter(({ shard }) => shard === split.parent);
  const full = split.machines.find((id) => {
    const during = [...map.filter((info) => hasMember(info, id)), ...copy].map(({ bytes }) => bytes);
    return peakOf(during, copyFactorMin) > (machines.get(id)?.memory?.bytes ?? Number.POSITIVE_INFINITY);
  });
  return (
    full &&
    `the data has grown, and ${full} no longer has enough memory for the copy: add memory, or delete keys`
  );
}

/** Returns why a machine's memory does not suffice during or after an operation. */
export function memoryProblems(
  id: string,
  memory: MachineMemory,
  { during, after, shares }: MemoryChange,
): string[] {
  const problems: string[] = [];
  const peakBytes = peakOf(during, copyFactor, limits.busyMemberBytes);
  if (peakOf(during, copyFactor) > memory.bytes)
    problems.push(
      `${id} has ${mib(memory.bytes)} of memory, but needs about ${mib(peakBytes)} while the data is copied. Add memory or machines, or delete keys`,
    );
  if (!memory.isContainer) return problems;
  const defaultBytes = defaultMaxmemoryFor(memberShareOf(memory.bytes, shares));
  const sizes = after.map(({ keptBytes, maxmemoryBytes }) => (maxmemoryBytes === undefined ? keptBytes : 0));
  const neededBytes = limits.programBytesMax + gapFactor * Math.max(...sizes);
  if (neededBytes > defaultBytes)
    problems.push(
      `Each member on ${id} would get a maxmemory of ${mib(defaultBytes)}, but one needs about ${mib(neededBytes)}, and would reject writes or evict keys. Raise the memory limit to ${mib((shares * neededBytes) / limits.containerDataShare)}, add machines, or delete keys`,
    );
  const processBytes = limits.programBytesMax * after.filter(({ excludesProcess }) => excludesProcess).length;
  const allowedBytes = after.reduce((sum, { maxmemoryBytes = 0 }) => sum + maxmemoryBytes, processBytes);
  if (shares > memory.shares && allowedBytes > memory.bytes - limits.supervisorBytes)
    problems.push(
      `maxmemory applies to each shard, so the members on ${id} could grow to ${mib(allowedBytes)}, too much for its ${mib(memory.bytes)} of memory. Lower maxmemory to ${mib(Math.max(1, defaultBytes - processBytes / after.length))}, or raise the memory limit`,
    );
  return problems;
}

function measure(
  { directory }: ShardParts,
  cut?: Cut,
  map: readonly ShardInfo[] = directory.map,
): Promise<(ShardInfo & ShardMemory)[]> {
  return Promise.all(
    map.map(async (info) => {
      const { shard } = info;
      const fields = shard === cut?.parent.shard ? { cut: cut.first } : {};
      const memory = await directory.ask(shard, "memory", fields);
      return { ...info, ...memory };
    }),
  );
}

function peakOf(
  data: readonly number[],
  factor: number,
  memberBytes: number = limits.programBytesMax,
): number {
  return data.reduce((sum, bytes) => sum + memberBytes + factor * bytes, limits.supervisorBytes);
}

function mib(bytes: number): string {
  return `${Math.ceil(bytes / 2 ** 20)} MiB`;
}
