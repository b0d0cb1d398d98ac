import { MemoryDisk } from "../../src/platform/disk/disk-memory.ts";
import { silentLogger } from "../../src/platform/logger.ts";
import type { HostProcess } from "../../src/platform/process.ts";
import { assess } from "../../src/server/memory/assess.ts";
import { Server } from "../../src/server/server.ts";
import type { ServerSettings } from "../../src/settings/settings.ts";
import type { SimSockets } from "../network/sockets.ts";
import type { NodeProcess } from "./node.ts";

/** The client port of every node. Each node has its own host. */
export const clientPort = 6_379;

/** Starts a node's production server. `failed` receives the errors that the server logs about its own bugs. */
export function serverOf(
  nodeProcess: NodeProcess,
  sockets: SimSockets,
  failed: (message: string) => void,
  changes: Partial<ServerSettings> = {},
): Server {
  const { identity, knobs } = nodeProcess.node.options;
  const { bytes: maxmemoryBytes = 0, policy: maxmemoryPolicy = "noeviction" } = knobs.cache ?? {};
  const error = (message: string): void => {
    if (message.includes("report this bug")) failed(`${nodeProcess.id}: ${message}`);
  };
  const server = new Server(
    {
      replica: nodeProcess.durable!.replica,
      clock: nodeProcess.clock,
      net: sockets.netOf(nodeProcess.process),
      disk: new MemoryDisk(nodeProcess.clock),
      logger: { ...silentLogger, error },
      relay: undefined,
      nodeId: nodeProcess.id,
      clusterId: () => identity.clusterId,
      writeQuorum: 0,
      runId: nodeProcess.id.padStart(40, "0"),
      process: simulatedHost,
      requestShutdown: () => {},
    },
    { ...settings, maxmemoryBytes, maxmemoryPolicy, ...changes },
  );
  countOnlyRecords(server, nodeProcess);
  void server.listen(nodeProcess.id, clientPort);
  return server;
}

/** One page holds everything that a run writes, so maxmemory counts the bytes of the records, and the rest as deleted data. */
function countOnlyRecords({ budget, settings, memory, replica }: Server, nodeProcess: NodeProcess): void {
  const engine = nodeProcess.engine!;
  replica.store.bytesOf = (db) => engine.keyspaces[db]!.usedBytes;
  budget.assess = (hasDefragmented) => {
    const usage = budget.measure(hasDefragmented);
    let reservedBytes = engine.etcdDatabase === 0 ? 0 : engine.etcdKeyspace.usedBytes;
    // The tenants would leave no room for the other clients.
    for (const { budget: own } of memory.databases) reservedBytes += own.assess().countedBytes;
    const countedBytes = nodeProcess.node.hasMemoryLimit ? engine.recordBytes - reservedBytes : 0;
    const restBytes = assess(usage, settings).residentBytes - countedBytes;
    const storeBytes = usage.storeBytes + Math.max(0, -restBytes);
    return assess({ ...usage, storeBytes, looseBytes: Math.max(0, restBytes) }, settings);
  };
}

const settings: ServerSettings = {
  redirect: "forward",
  readMode: "linearizable",
  readQuorum: 0,
  requirepass: "",
  maxclients: 1_000,
  maxclientsPerAddress: 0,
  loginMsMax: 0,
  idleMsMax: 0,
  tcpKeepAliveMs: 0,
  maxmemoryBytes: 0,
  maxmemoryPolicy: "noeviction",
  notifyClasses: "",
  historyBytesMax: 1 << 28,
  historyMsMax: 0,
  maxmemoryClients: 0,
  slowlogMicros: -1,
  slowlogEntries: 0,
  latencyThresholdMs: 0,
  debugCommand: "no",
};

/** Fixed information about the host, so that every run sees the same values. */
export const simulatedHost: HostProcess = {
  id: 1,
  system: "simulated",
  systemBytes: 2 ** 33,
  memoryBytes: 2 ** 33,
  residentBytes: () => 0,
  cpuSeconds: () => ({ user: 0, system: 0 }),
  watchLoop: () => ({ delayMsMax: 0, recentDelayMsMax: 0, reset() {}, stop() {} }),
};
