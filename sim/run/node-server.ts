import { silentLogger } from "../../src/platform/logger.ts";
import type { HostProcess } from "../../src/platform/process.ts";
import { Server } from "../../src/server/server.ts";
import type { ServerSettings } from "../../src/settings/settings.ts";
import type { SimSockets } from "../network/sockets.ts";
import type { NodeProcess } from "./node.ts";

/** The client port of every node. Each node has its own host. */
export const clientPort = 6_379;

/** Starts a node's production server, for clients that use simulated sockets. */
export function serverOf(
  nodeProcess: NodeProcess,
  sockets: SimSockets,
  changes: Partial<ServerSettings> = {},
): Server {
  const { clusterId } = nodeProcess.node.options.identity;
  const server = new Server(
    {
      replica: nodeProcess.durable!.replica,
      clock: nodeProcess.clock,
      net: sockets.netOf(nodeProcess.process),
      logger: silentLogger,
      relay: undefined,
      nodeId: nodeProcess.id,
      clusterId: () => clusterId,
      writeQuorum: 0,
      runId: nodeProcess.id.padStart(40, "0"),
      process: simulatedHost,
      requestShutdown: () => {},
    },
    { ...settings, ...changes },
  );
  void server.listen(nodeProcess.id, clientPort);
  return server;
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
  // node-cache.ts enforces the memory limit.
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
