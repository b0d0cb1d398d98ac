import { setTimeout as pause } from "node:timers/promises";
import { clusterClientPortFor } from "../../src/peers/member-metadata.ts";
import { slotCount } from "../../src/protocol/key-slot.ts";
import { evenFirstSlot } from "../../src/protocol/shard-map.ts";
import { reservePort } from "../../test/support/ports.ts";
import { pinned, sharedCores, shown } from "../programs.ts";
import { ask, textOf } from "./ask.ts";
import { kvorumProgram } from "./kvorum.ts";
import { Program } from "./program.ts";
import { programOf } from "./releases.ts";

/** The slots of a shard, and the client port of its leader. */
export interface ShardRange {
  readonly first: number;
  readonly last: number;
  readonly port: number;
}

/** A sharded cluster whose servers share both cores with the load generator. Dispose of it to stop it. */
export interface Sharded extends AsyncDisposable {
  /** The client port of the first server. */
  readonly port: number;
  readonly pids: readonly number[];
  /** How it was started; PORT stands for a port, and DATA for a folder. */
  readonly command: string;
  /** Returns the shards in slot order, with their current leaders. */
  ranges(): Promise<ShardRange[]>;
}

/** The number of members in each durable shard. */
const members = 3;

/** Starts `count` shards from this checkout: with three members each in `folder`, or else one in memory. */
export async function startShards(count: number, folder?: string): Promise<Sharded> {
  // One more shard leaves room for a split.
  const length = (count + 1) * members;
  const port = await reservePort(length);
  // The slot map has the ports for cluster clients, which do not forward.
  const plainPorts = new Map(Array.from({ length }, (_, i) => [clusterClientPortFor(port + i), port + i]));
  const withPlainPort = (range: ShardRange): ShardRange => ({
    ...range,
    port: plainPorts.get(range.port) ?? range.port,
  });
  const shards = count === 1 ? [] : ["--shards", String(count)];
  const command = [
    ...[process.execPath, kvorumProgram],
    ...(folder === undefined
      ? ["start", "--memory", "--listen", "127.0.0.1:PORT", "--loglevel", "error"]
      : ["cluster", "--dir", "DATA", "--base-port", "PORT"]),
    ...shards,
  ];
  const isAlone = count === 1 && folder === undefined;
  const ranges = async (): Promise<ShardRange[]> =>
    isAlone ? [{ first: 0, last: slotCount - 1, port }] : (await rangesAt(port)).map(withPlainPort);
  const program = start(command, port, folder);
  await program.untilReady("kvorum", async () => {
    const found = await ranges();
    if (found.length !== count) throw new Error(`${found.length} of ${count} shards are ready`);
    for (const shard of found) await ask(shard.port, "DBSIZE");
  });
  const shownCommand = shown(pinned(sharedCores, command));
  return {
    port,
    pids: [program.pid],
    command: shownCommand,
    ranges,
    [Symbol.asyncDispose]: () => program.shutDown(),
  };
}

/** Starts Valkey Cluster in memory, with `count` primaries and no replicas. */
export async function startValkeyCluster(count: number, folder: string): Promise<Sharded> {
  const port = await reservePort(count);
  const command = [
    ...[programOf("Valkey"), "--bind", "127.0.0.1", "--port", "PORT", "--save", "", "--appendonly", "no"],
    ...["--dir", "DATA", "--cluster-enabled", "yes", "--cluster-config-file", "nodes-PORT.conf"],
  ];
  const ports = Array.from({ length: count }, (_, i) => port + i);
  const programs = ports.map((own) => start(command, own, folder));
  for (const [i, own] of ports.entries()) {
    await programs[i]!.untilReady("Valkey", () => ask(own, "PING"));
    const slots = [evenFirstSlot(i, count), evenFirstSlot(i + 1, count) - 1].map(String);
    await ask(own, "CLUSTER", "ADDSLOTSRANGE", ...slots);
    await ask(own, "CLUSTER", "SET-CONFIG-EPOCH", String(i + 1));
  }
  for (const own of ports)
    for (const other of ports.filter((one) => one < own))
      await ask(own, "CLUSTER", "MEET", "127.0.0.1", String(other));
  for (const [i, own] of ports.entries())
    await programs[i]!.untilReady("Valkey Cluster", async () => {
      if (textOf(String(await ask(own, "CLUSTER", "INFO")), "cluster_state") === "ok") return;
      await pause(100);
      throw new Error("the nodes have not agreed on the slots");
    });
  return {
    port,
    pids: programs.map(({ pid }) => pid),
    command: shown(pinned(sharedCores, command)),
    ranges: () => rangesAt(port),
    [Symbol.asyncDispose]: async () => void (await Promise.all(programs.map((one) => one.kill()))),
  };
}

function start(command: readonly string[], port: number, folder: string = ""): Program {
  return new Program(
    sharedCores,
    command.map((word) => word.replace("PORT", String(port)).replace("DATA", folder)),
  );
}

async function rangesAt(port: number): Promise<ShardRange[]> {
  const slots = (await ask(port, "CLUSTER", "SLOTS")) as unknown as [number, number, [string, number]][];
  return slots
    .map(([first, last, leader]) => ({ first, last, port: leader[1] }))
    .sort((a, b) => a.first - b.first);
}
