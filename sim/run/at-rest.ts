import type { Engine } from "../../src/engine/engine.ts";
import { Rows, tables } from "../../src/engine/state/tables/tables.ts";
import { Arena } from "../../src/engine/storage/memory/arena.ts";
import { Span } from "../../src/engine/storage/trees/item.ts";
import { engineVersionMax } from "../../src/engine/version.ts";
import type { Reply } from "../../src/protocol/reply.ts";
import { type CallArgument, call } from "../../src/replica/caller.ts";
import type { Server } from "../../src/server/server.ts";
import type { ServerSettings } from "../../src/settings/settings.ts";
import { type Census, takeCensus } from "../checkers/census.ts";
import { type Violation, Violations } from "../checkers/checker.ts";
import { type Bounds, boundsAtRest, excessOf } from "../checkers/resources.ts";
import { SimDisk } from "../disk/disk.ts";
import { SimFile } from "../disk/disk-file.ts";
import { SimClock } from "../machine/clock.ts";
import { MachineTime } from "../machine/machine-time.ts";
import { SimProcess } from "../machine/process.ts";
import { End, SimSockets } from "../network/sockets.ts";
import { Prng } from "../prng.ts";
import { SimWorld } from "../world/world.ts";
import { ClientLink } from "./client-link.ts";
import { ClusterObserver } from "./cluster-observer.ts";
import { NodeProcess, SimNode } from "./node.ts";
import { serverOf } from "./node-server.ts";
import { Recorder } from "./recorder.ts";

/** The parts of a member's process that the census begins at. */
export interface RestingMember {
  readonly process: SimProcess;
  readonly server: Server;
  readonly engine: Engine;
  /** Other objects that the server does not reference. */
  readonly roots: readonly object[];
}

export interface AtRestParts {
  readonly seed: number;
  /** The IDs of all nodes, including former members. */
  readonly ids: readonly string[];
  /** The current members of all shards. */
  readonly members: readonly RestingMember[];
  /** An idle member of another cluster, which has never had a client. */
  readonly newMember: RestingMember;
  /** Bounds in addition to `boundsAtRest`. */
  readonly bounds?: Bounds;
  /** Runs the simulation for this long. */
  readonly advance: (ms: number) => Promise<unknown>;
}

/** The time that the members get before the first census. It doubles while one of them holds too much. */
const firstWaitMs = 250;
/** The last wait. All waits together outlast every timeout of a request. */
const waitMsMax = 32_000;
/** The keys of one DEL. They must fit into the lowest `longArgumentsBytesMax` of low-limits.ts. */
const deletedKeysMax = 200;

/**
 * The last phase of a run, after all clients have closed their connections. It deletes all data, and checks that each
 * member then holds no more than a new one, apart from the bounds in checkers/resources.ts.
 */
export async function checkAtRest(parts: AtRestParts): Promise<readonly Violation[]> {
  const { seed, members, advance } = parts;
  const ids = new Set(parts.ids);
  const initial = censusOf(parts.newMember, ids);
  const bounds = { ...boundsAtRest(ids.size), ...parts.bounds };
  // Background work, such as a snapshot, holds memory for a moment. So only what is too large in every census counts.
  const suspects = new Map<RestingMember, ReadonlyMap<string, string> | undefined>(
    members.map((member) => [member, undefined]),
  );
  for (let waitMs = firstWaitMs; waitMs <= waitMsMax && suspects.size > 0; waitMs *= 2) {
    for (const { server } of suspects.keys()) timeOutLostClients(server);
    for (const leader of members.filter(({ server }) => server.replica.leads))
      leader.process.reach(() => void deleteData(leader, seed % 2 === 0 ? "DEL" : "FLUSHALL"));
    await advance(waitMs);
    for (const [member, before] of suspects) {
      const excess = excessOf(censusOf(member, ids), initial, bounds);
      for (const name of excess.keys()) if (before?.has(name) === false) excess.delete(name);
      if (excess.size === 0 || !member.process.isAlive) suspects.delete(member);
      else suspects.set(member, excess);
    }
  }
  const violations = new Violations("resources");
  for (const [{ process }, excess] of suspects)
    for (const text of excess!.values()) violations.add(`At rest on ${process.id}, ${text}.`);
  return violations.all;
}

export function restingMember({ process, server, engine, durable }: NodeProcess): RestingMember {
  return { process, server: server!, engine: engine!, roots: [durable!] };
}

/** Starts a node like this one as the only member in a separate world, and returns its process after a short idle time. */
export async function startNewMember(
  { id, options }: SimNode,
  settings: Partial<ServerSettings> = {},
): Promise<RestingMember> {
  const world = new SimWorld(new Prng(1), options.knobs);
  const { scheduler } = world;
  const first = { members: [{ id, isVoter: true, about: "1" }] };
  const recorder = new Recorder(scheduler, () => 0);
  const observer = new ClusterObserver(world, [], () => recorder, { first, convergeWithinUs: 0 });
  const sockets = new SimSockets(scheduler, world.fork());
  const node = new SimNode(
    id,
    { ...options, first, opened: (opened) => serverOf(opened, sockets, () => {}, settings) },
    observer,
  );
  world.network.oldReleases = 0;
  node.machine = world.add(id, (platform) => node.start(platform));
  node.machine.start();
  await scheduler.runUntil(() => node.nodeProcess!.engine?.version === engineVersionMax, waitMsMax);
  await scheduler.run(scheduler.nowMs + firstWaitMs);
  return restingMember(node.nodeProcess!);
}

/**
 * Breaks the connections whose clients have vanished without a FIN, as TCP keepalive eventually does. The FIN of a
 * throttled client follows commands that may wait for minutes, so its connection is reset too.
 */
function timeOutLostClients(server: Server): void {
  for (const { stream, hold } of server.clients.values()) {
    if (stream instanceof End && !stream.hasEnded) stream.breaksSoon("ETIMEDOUT");
    else if (hold.isWaitingFor("throttle")) stream.destroy();
  }
}

/** Deletes all keys, indexes, histories, scripts, functions and sessions. Leases expire. Errors are ignored, because the next census shows what is left. */
async function deleteData({ engine, server }: RestingMember, command: "DEL" | "FLUSHALL"): Promise<void> {
  const { keyspaces, history, scripts, sessions, etcdDatabase } = engine;
  const send = (db: number, ...words: readonly CallArgument[]): Promise<Reply> =>
    call(server.replica, words, { db });
  const used = keyspaces.filter(({ records }) => records > 0).map(({ db }) => db);
  if (command === "FLUSHALL" && used.length > 0) void send(0, "FLUSHALL");
  // FLUSHALL leaves the database that is reserved for etcd clients.
  for (const db of used.filter((db) => command === "DEL" || (db > 0 && db === etcdDatabase))) {
    const keys = await send(db, "KEYS", "*");
    // A large DEL is replicated in parts, so it must end before the member's session is closed below.
    while (Array.isArray(keys) && keys.length > 0) await send(db, "DEL", ...keys.splice(0, deletedKeysMax));
  }
  for (const { db } of keyspaces) if (history.isKept(db)) void send(db, "ETCD", "STOPHISTORY");
  for (const { name } of engine.indexes.all) void send(0, "FT.DROPINDEX", name);
  if (engine.functions.bytes > 0) void send(0, "FUNCTION", "FLUSH");
  if (scripts.count > 0) void send(0, "SCRIPT", "FLUSH");
  for (const { id } of [...sessions.all()]) void send(0, "SESSION", "CLOSE", id);
}

/** The classes through which a member references the simulator. */
const simulated = new Set<unknown>([
  SimClock,
  SimProcess,
  MachineTime,
  SimDisk,
  SimFile,
  End,
  ClientLink,
  NodeProcess,
]);

/** Measures a member. Any container may have one entry for each node in `ids`. */
function censusOf({ server, roots, engine, process }: RestingMember, ids: ReadonlySet<unknown>): Census {
  let arenaBytes = 0;
  const census = takeCensus(
    [server, ...roots],
    (value) => {
      if (value instanceof Arena) arenaBytes += value.residentBytes;
      // The definitions of commands are constants.
      return simulated.has(value.constructor) || "fullName" in value;
    },
    (item) => ids.has(typeof item === "object" ? (item as { id?: unknown } | null)?.id : item),
  );
  const add = (name: string, size: number): void =>
    void census.set(name, { size, field: { name, parent: undefined } });
  // Each distinct log line has a timer for ten minutes. Their table has its own bound.
  add("timers", process.timers.size - (census.get("SummedLogger.kinds")?.size ?? 0));
  add("arenaBytes", arenaBytes - engine.tables.residentBytes);
  add("tableBytes", engine.tables.usedBytes);
  const rows = new Rows(engine.tables);
  for (const [name, table] of Object.entries(tables)) {
    let count = 0;
    for (rows.seek(table, new Span()); rows.isAt(table); rows.next()) count++;
    add(`tables.${name}`, count);
  }
  return census;
}
