import { systemDisk } from "../../../src/platform/disk/disk-system.ts";
import { silentLogger } from "../../../src/platform/logger.ts";
import { type HostProcess, systemProcess } from "../../../src/platform/process.ts";
import type { ServerParts } from "../../../src/server/context.ts";
import { Server } from "../../../src/server/server.ts";
import type { ServerSettings } from "../../../src/settings/settings.ts";
import { overwriteSpares } from "./overwrite-spares.ts";

const usualSettings: ServerSettings = {
  redirect: "forward",
  readMode: "linearizable",
  readQuorum: 0,
  requirepass: "",
  maxclients: 100,
  maxclientsPerAddress: 0,
  loginMsMax: 0,
  idleMsMax: 0,
  tcpKeepAliveMs: 0,
  maxmemoryBytes: 0,
  maxmemoryPolicy: "noeviction",
  historyBytesMax: 1 << 28,
  historyMsMax: 0,
  maxmemoryClients: 0,
  slowlogMicros: -1,
  slowlogEntries: 128,
  latencyThresholdMs: 0,
  debugCommand: "no",
  notifyClasses: "",
};

/**
 * The host process without event loop monitoring and forced garbage collections, since test servers share their
 * event loop and memory with each other and with the tests.
 */
export const sharedProcess: HostProcess = {
  ...systemProcess,
  heap: undefined,
  watchLoop: () => ({ delayMsMax: 0, recentDelayMsMax: 0, reset() {}, stop() {} }),
};

/** The number of servers that this process has created. It gives each a unique run ID. */
let servers = 0;

/** Creates a server from the given parts and settings, with defaults for the rest. */
export function makeServer(
  parts: Pick<ServerParts, "replica" | "clock" | "net"> & Partial<Pick<ServerParts, "relay" | "process">>,
  changes: Partial<ServerSettings>,
): Server {
  const server: Server = new Server(
    {
      disk: systemDisk,
      relay: undefined,
      process: sharedProcess,
      ...parts,
      logger: silentLogger,
      nodeId: "n1",
      clusterId: () => "",
      writeQuorum: 0,
      runId: String(++servers).padStart(40, "0"),
      requestShutdown: () => void server.close(),
    },
    { ...usualSettings, ...changes },
  );
  overwriteSpares(server.inputPool);
  return server;
}
