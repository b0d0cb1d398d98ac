import { EtcdServer } from "../etcd/server.ts";
import { HttpServer } from "../http/http-server.ts";
import { RestServer } from "../http/rest/server.ts";
import type { Random } from "../platform/random.ts";
import { SentinelServer } from "../sentinel/server.ts";
import type { Server } from "../server/server.ts";
import { clusterClientPlanOf } from "./cluster-client-plan.ts";
import type { NodeConfig } from "./node-config.ts";
import type { Storage } from "./storage.ts";

/** The port numbers of a node; undefined for a disabled port. */
export interface Ports {
  readonly client: number;
  readonly etcd: number | undefined;
  readonly http: number | undefined;
  readonly rest?: number | undefined;
  readonly sentinel: number | undefined;
  readonly peer: number | undefined;
}

/** One port of a node, or a group of ports that open together. */
interface Port {
  listen(): Promise<unknown>;
  /** Tells clients that subscribe to the node's health that it is stopping. */
  beginShutdown?(): void;
  /** Completes the accepted requests, while the server still executes commands. */
  drain?(): Promise<void>;
  /** Closes a port that answers health checks until the shutdown is complete. */
  close?(): Promise<void>;
}

/** The ports that a node's configuration enables. The server and the storage close the client and peer ports. */
export class NodePorts {
  readonly #numbers: { -readonly [Name in keyof Ports]: Ports[Name] } = {
    client: 0,
    http: undefined,
    etcd: undefined,
    rest: undefined,
    sentinel: undefined,
    peer: undefined,
  };
  /** In the order in which they open. */
  readonly #ports: readonly Port[];
  readonly #rest: RestServer | undefined;
  readonly #storage: Storage;

  constructor(config: NodeConfig, server: Server, storage: Storage, random: Random) {
    const { etcdListen, httpListen, metricsListen, restListen, sentinelListen } = config;
    const numbers = this.#numbers;
    const etcd =
      etcdListen &&
      new EtcdServer(server, random, {
        secret: config.place.secret,
        changes: storage.changes,
        traffic: storage.network?.measureTraffic(),
      });
    const http = httpListen && new HttpServer(server);
    const metrics =
      metricsListen &&
      new HttpServer(server, { allowsPlain: server.settings.metricsPlain, etcdMetrics: etcd?.metrics });
    const rest = restListen && new RestServer(server, config.insecure);
    const sentinel =
      sentinelListen &&
      new SentinelServer(server, {
        name: config.sentinelName,
        electionTimeoutMs: config.electionTimeoutMs,
        isUp: storage.reaches,
      });
    const clusterClientPlan = clusterClientPlanOf(config);
    const ports: (Port | undefined)[] = [
      {
        async listen() {
          await server.listen(config.host, config.port);
          numbers.client = server.port;
        },
      },
      metrics && { listen: () => metrics.listen(metricsListen, undefined), close: () => metrics.close() },
      clusterClientPlan && { listen: () => server.clusterClients.listen(clusterClientPlan) },
      http && {
        async listen() {
          numbers.http = await http.listen(httpListen, config.httpAnnounce);
        },
        drain: () => http.drain(),
        close: () => http.close(),
      },
      etcd && {
        async listen() {
          numbers.etcd = await etcd.listen(etcdListen, config.etcdAnnounce);
        },
        beginShutdown: () => etcd.beginShutdown(),
        drain: () => etcd.close(),
      },
      rest && {
        async listen() {
          numbers.rest = await rest.listen(restListen);
        },
        drain: () => rest.close(),
      },
      sentinel && {
        async listen() {
          numbers.sentinel = await sentinel.listen(sentinelListen, config.sentinelAnnounce);
        },
        drain: () => sentinel.close(),
      },
      {
        // The peer port opens last, because it advertises the addresses of the others.
        async listen() {
          numbers.peer = await storage.listen(server.port, {
            clusterClient: server.clusterClients.address,
            etcd: etcd?.address,
            sentinel: sentinel?.address,
            http: http?.address,
          });
        },
      },
    ];
    this.#ports = ports.filter((port) => port !== undefined);
    this.#rest = rest;
    this.#storage = storage;
  }

  /** Opens all ports. Rejects with KvorumError if an address is not available. */
  async listen(): Promise<Ports> {
    for (const port of this.#ports) await port.listen();
    // Loading can outlast the timeout of a proxy. A standalone node lets requests wait, because no other can serve them.
    if (this.#storage.hasOtherMembers) await this.#rest?.suspend();
    return this.#numbers;
  }

  /** Opens the ports that stay closed while the member loads its data, once it has caught up. Rejects like `listen`. */
  async resume(): Promise<void> {
    await this.#rest?.resume();
  }

  beginShutdown(): void {
    for (const port of this.#ports) port.beginShutdown?.();
  }

  /** Completes the accepted requests of the ports that use the server. Call this before the server closes. */
  async drain(): Promise<void> {
    await Promise.all(this.#ports.map((port) => port.drain?.()));
  }

  async close(): Promise<void> {
    for (const port of this.#ports) await port.close?.();
  }
}
