import { formatAddress, parseAddress } from "../../base/address.ts";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { hasHistory, obstacleSeparator } from "../../engine/commands/shard/split.ts";
import { evenFirstSlot, type ShardInfo, type ShardMember } from "../../protocol/shard-map.ts";
import { refusalOf, type SplitReport } from "../../protocol/split-report.ts";
import type { Machines } from "../control/machines.ts";
import type { Cut } from "../control/placement.ts";
import { machineOf, memberIdOf } from "../control/reports.ts";
import type { ShardParts } from "../parts.ts";
import { checkCommands } from "./commands.ts";
import { checkSplitMemory } from "./memory.ts";

export interface ProposedSplit extends Cut {
  /** The number and the machines of the new shard. */
  readonly shard: number;
  readonly machines: readonly string[];
  /** The machines of the new shard that have no running supervisor, and so prevent the split. */
  readonly absent: readonly string[];
  /** The machines that have a read replica of the parent, and would get no member of the new shard. */
  readonly replicas: readonly string[];
  /** The value of the `shards` setting, if it causes the split. */
  readonly wantedShards?: number | undefined;
}

/**
 * Whether a split creates an initial shard of a new cluster that has hardly any data. Its memory is not checked,
 * because the estimate for each process is an upper bound, and would reject configurations that work.
 */
export function isInitialSplit(
  map: readonly Pick<ShardInfo, "keys" | "bytes">[],
  machines: Pick<Machines, "get">,
  split: Pick<ProposedSplit, "machines" | "wantedShards">,
): boolean {
  const smallestShareBytes = limits.defaultMaxmemoryBytesMin - limits.programBytesMax;
  return (
    split.wantedShards !== undefined &&
    split.machines.every((id) => machines.get(id)?.isNew) &&
    map.every(({ keys, bytes }) => keys === 0 || bytes <= smallestShareBytes)
  );
}

/** Finds out what a split would break. It changes nothing. */
export async function reportOn(
  parts: ShardParts,
  machines: Machines,
  split: ProposedSplit,
): Promise<SplitReport> {
  const { parent, first, wantedShards = 0 } = split;
  // A cluster does not begin to grow if a later cut would be refused.
  const even = Array.from({ length: wantedShards }, (_, at) => evenFirstSlot(at, wantedShards));
  const query = { first: parent.first, last: parent.last, cuts: even.includes(first) ? even : [first] };
  const hadClients = parent.keys > 0 && machines.get(parts.own.id)?.isNew !== true;
  const [obstacle, commands, memory] = await Promise.all([
    obstacleOf(parts, split),
    checkCommands(parts, query, hadClients ? limits.splitObservationMsMin : 0),
    isInitialSplit(parts.directory.map, machines, split)
      ? { problems: [], notes: [] }
      : checkSplitMemory(parts, machines, split, split.machines),
  ]);
  const reuses = machines.retired
    .filter((id) => split.machines.includes(id))
    .map((id) => `${id} was drained, but would be used again, because too few other machines are up`);
  return {
    ...{ shard: parent.shard, first, last: parent.last, machines: split.machines.toSorted() },
    problems: [
      ...obstaclesIn(obstacle),
      ...commands.problems,
      ...memory.problems,
      ...split.replicas.map((machine) => replicaProblem(machine, split)),
      ...restartProblems(split),
    ],
    notes: [...reuses, ...databaseNotes(parts), ...commands.notes, ...memory.notes],
    forcible: Number(isForcible(obstacle) && split.absent.length === 0),
  };
}

/** Says which databases the first split does not divide. Must be called on a member of shard 0. */
function databaseNotes({ own, server }: ShardParts): string[] {
  if (own.state.isSharded) return [];
  const { store } = server.replica;
  const others = server.budget.databases().flatMap(({ db }) => (db === 0 ? [] : db));
  const notes =
    others.length === 0
      ? []
      : [`Only database 0 is split. These databases stay in shard 0: ${others.join(", ")}`];
  if (store.etcdDatabase === 0 && store.eviction.servesEtcd())
    notes.push(
      "Warning: the etcd API serves database 0, so its calls would fail after the split. If you use it, set etcd-database to another database first",
    );
  return notes;
}

/** Returns what is needed before the machines without a supervisor can run a member of the new shard. */
function restartProblems({ parent, shard, machines, absent }: ProposedSplit): string[] {
  if (absent.length === 0) return [];
  const needed = machines.length === 1 ? "a machine" : `${machines.length} machines`;
  const problems = [
    `The new shard needs ${needed}, but ${absent.join(", ")} ${absent.length === 1 ? "is down or was" : "are down or were"} not started with --shards: restart one member at a time with --shards 1`,
  ];
  const addressesOf = ({ client, peer, http }: ShardMember): string[] => [
    client,
    peer,
    ...(http ? [http] : []),
  ];
  const used = new Set(parent.members.flatMap(addressesOf));
  const taken = parent.members
    .filter(({ id }) => absent.includes(machineOf(id, parent.shard)))
    .flatMap(addressesOf)
    .flatMap((address) => parseAddress(address) ?? [])
    .map(({ host, port }) => formatAddress({ host, port: port + shard - parent.shard }))
    .filter((address) => used.has(address));
  if (taken.length > 0)
    problems.push(
      `By default, the new shard would listen on ${taken.join(", ")}, where members already do: also add a larger --shard-port-step`,
    );
  return problems;
}

function replicaProblem(machine: string, { parent, shard }: ProposedSplit): string {
  const [present, needed] = [memberIdOf(machine, parent.shard), memberIdOf(machine, shard)];
  const address = parent.members[0]?.client ?? "HOST:PORT";
  return `The read replica ${present} would not follow the new shard, so as a standby it would lack the moved keys. Once no other problem is left, run kvorum shard split --force, and then start the replica ${needed} with --replica-of and the address of a member of shard ${shard}. Or run kvorum member remove ${present} -c ${address}`;
}

/** Throws KvorumError if a split would break something. */
export async function admitSplit(
  parts: ShardParts,
  machines: Machines,
  split: ProposedSplit,
  isForced: boolean,
): Promise<void> {
  if (isForced) {
    const obstacle = await obstacleOf(parts, split);
    const problems = [...(isForcible(obstacle) ? [] : obstaclesIn(obstacle)), ...restartProblems(split)];
    if (problems.length > 0) throw refusalOf("split", problems, false);
    return;
  }
  const { problems, forcible } = await reportOn(parts, machines, split);
  if (problems.length > 0) throw refusalOf("split", problems, forcible === 1);
}

/** Returns why the parent's data cannot be split, or "". */
async function obstacleOf({ directory }: ShardParts, { parent }: Cut): Promise<string> {
  try {
    await directory.ask(parent.shard, "check-split");
    return "";
  } catch (error) {
    if (error instanceof KvorumError && error.code === "ERR") return error.message;
    throw error;
  }
}

function obstaclesIn(message: string): string[] {
  return message === "" ? [] : message.split(obstacleSeparator);
}

/** Whether FORCE overrides an error of KVORUM SPLITTABLE. */
export function isForcible(obstacle: string): boolean {
  return hasHistory.endsWith(obstacle);
}
