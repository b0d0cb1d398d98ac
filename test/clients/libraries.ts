import { createRequire } from "node:module";
import type * as Ioredis from "ioredis";
import type * as NodeRedis from "redis";
import type { Address } from "../../src/base/address.ts";
import { patientCluster } from "../support/clients/leader.ts";
import type { Connection, Mode } from "../support/clients/writing.ts";

/** A client library. `connect` applies the settings that docs/guides/applications.md names, and no others. */
export interface Library {
  readonly name: string;
  readonly modes: readonly Mode[];
  /** In cluster mode the client continues only when the member that died is back. */
  readonly staysWithItsMaster?: boolean;
  connect(mode: Mode, addresses: readonly Address[]): Connection | Promise<Connection>;
}

// Older releases and forks are used through the types of the newest release, so the compiler reads only those.
const require = createRequire(import.meta.url);
export const allModes: readonly Mode[] = ["plain", "cluster", "sentinel"];

export const libraries: readonly Library[] = [
  ioredis("ioredis 5", require("ioredis-5")),
  ioredis("ioredis 6", require("ioredis")),
  ioredis("iovalkey", require("iovalkey")),
  // Its cluster client looks for another master only after MOVED, which a dead one never answers.
  { ...nodeRedis("node-redis 5", require("redis-5")), staysWithItsMaster: true },
  nodeRedis("node-redis 6", require("redis")),
  glide("valkey-glide", require("@valkey/valkey-glide")),
];

function ioredis(name: string, { Redis, Cluster }: typeof Ioredis): Library {
  const connect: Library["connect"] = (mode, addresses) => {
    const client = {
      plain: () => new Redis(addresses[0]!),
      cluster: () => new Cluster([...addresses], patientCluster),
      sentinel: () => new Redis({ name: "mymaster", sentinels: [...addresses] }),
    }[mode]();
    client.on("error", () => {});
    return {
      set: (key, value) => client.set(key, value),
      get: (key) => client.get(key),
      close: () => client.disconnect(),
    };
  };
  return { name, modes: allModes, connect };
}

function nodeRedis(name: string, { createClient, createCluster, createSentinel }: typeof NodeRedis): Library {
  const connect: Library["connect"] = async (mode, addresses) => {
    const client = {
      plain: () => createClient({ socket: addresses[0]! }),
      cluster: () =>
        createCluster({
          rootNodes: addresses.map((socket) => ({ socket })),
          topologyRefreshOnReconnectionAttemptStrategy: 50,
          commandOptions: { timeout: 500 },
        }),
      sentinel: () => createSentinel({ name: "mymaster", sentinelRootNodes: [...addresses] }),
    }[mode]();
    client.on("error", () => {});
    await client.connect();
    const mayFail =
      /^(SocketClosedUnexpectedly|Timeout|DisconnectsClient|ClientClosed)Error |ECONNREFUSED|ECONNRESET| LOADING /;
    return {
      set: (key, value) => client.set(key, value),
      get: (key) => client.get(key),
      close: () => void client.destroy(),
      ...(mode === "plain" ? {} : { mayFail }),
    };
  };
  return { name, modes: allModes, connect };
}

/** The part of valkey-glide's API that the tests use. */
interface Glide {
  readonly GlideClient: { createClient(options: object): Promise<Connection> };
  readonly GlideClusterClient: Glide["GlideClient"];
  readonly NodeDiscoveryMode: { readonly Static: number };
  readonly Logger: { init(level: "off"): void };
}

function glide(name: string, { GlideClient, GlideClusterClient, NodeDiscoveryMode, Logger }: Glide): Library {
  Logger.init("off");
  const connect: Library["connect"] = async (mode, addresses) => {
    // The default of 250 ms is shorter than an election.
    const options = { addresses, requestTimeout: 30_000 };
    const client = await (mode === "cluster"
      ? GlideClusterClient.createClient(options)
      : GlideClient.createClient({ ...options, nodeDiscoveryMode: NodeDiscoveryMode.Static }));
    return {
      set: (key, value) => client.set(key, value),
      get: (key) => client.get(key),
      close: () => client.close(),
      ...(mode === "plain" ? {} : { mayFail: /^ConnectionError / }),
    };
  };
  return { name, modes: ["plain", "cluster"], connect };
}
