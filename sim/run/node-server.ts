import { silentLogger } from "../../src/platform/logger.ts";
import type { HostProcess } from "../../src/platform/process.ts";
import { Server } from "../../src/server/server.ts";
import type { ServerSettings } from "../../src/settings/settings.ts";
import type { SimSockets } from "../network/sockets.ts";
import type { NodeLife } from "./node.ts";

/** Where all nodes listen, each at a host of its own. */
export const clientPort = 6_379;

/** The server of a node, for clients that come with connections of their own. */
export function serverOf(life: NodeLife, sockets: SimSockets, changes: Partial<ServerSettings> = {}): Server {
  const { clusterId } = life.node.options.identity;
  const server = new Server(
    {
      replica: life.durable!.replica,
      clock: life.clock,
      net: sockets.netOf(life.process),
      logger: silentLogger,
      relay: undefined,
      nodeId: life.id,
      clusterId: () => clusterId,
      writeQuorum: 0,
      runId: life.id.padStart(40, "0"),
      process: host,
      requestShutdown: () => {},
    },
    { ...settings, ...changes },
  );
  void server.listen(life.id, clientPort);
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
  // A limit for the data is kept by node-cache.ts.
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

/** What a node would ask its machine, with the same answer in each run. */
const host: HostProcess = {
  id: 1,
  system: "simulated",
  systemBytes: 2 ** 33,
  memoryBytes: 2 ** 33,
  residentBytes: () => 0,
  cpuSeconds: () => ({ user: 0, system: 0 }),
  watchLoop: () => ({ delayMsMax: 0, recentDelayMsMax: 0, reset() {}, stop() {} }),
};
