import { type Address, formatAddress, isWildcardHost } from "../../base/address.ts";
import { KvorumError } from "../../base/errors.ts";
import { defaultUser } from "../../engine/state/users/users.ts";
import { restTokenOf } from "../../server/access/rest-token.ts";
import type { NodeConfig } from "../node-config.ts";
import type { Ports } from "../ports.ts";

/** The addresses at which the embedding process reaches a node. */
export class Endpoints {
  /** The name of the node, such as "n1". */
  readonly id: string;
  /** The host for Redis clients. */
  readonly host: string;
  /** The port for Redis clients. */
  readonly port: number;
  /** HOST:PORT for Redis clients. */
  readonly address: string;
  /** The `redis://` URL, or `rediss://` with TLS. It contains the password if `requirepass` is set. */
  readonly url: string;
  readonly #config: NodeConfig;
  readonly #ports: Ports;

  constructor(config: NodeConfig, ports: Ports) {
    const { requirepass } = config.server;
    const login = requirepass === "" ? "" : `default:${encodeURIComponent(requirepass)}@`;
    this.id = config.id;
    this.host = connectableHost(config.host);
    this.port = ports.client;
    this.address = formatAddress(this);
    this.url = `${config.tls ? "rediss" : "redis"}://${login}${this.address}`;
    this.#config = config;
    this.#ports = ports;
  }

  /** The URL for etcd clients. Throws unless `etcdListen` is set. */
  get etcdUrl(): string {
    return this.#httpUrl(this.#addressOf("etcd"));
  }

  /** The URL of the dashboard, and the base of /metrics, /healthz and /readyz. Throws unless `httpListen` is set. */
  get dashboardUrl(): string {
    return this.#httpUrl(this.#addressOf("http"));
  }

  /** The options for `new Redis()` of `@upstash/redis`. The token is that of `requirepass`. Throws unless `restListen` is set. */
  get rest(): { readonly url: string; readonly token: string } {
    const token = restTokenOf({ user: defaultUser, password: Buffer.from(this.#config.server.requirepass) });
    return { url: this.#httpUrl(this.#addressOf("rest")), token };
  }

  /** The host and port for Redis Sentinel clients. Throws unless `sentinelListen` is set. */
  get sentinel(): Address {
    return this.#addressOf("sentinel");
  }

  /** HOST:PORT for the `join` or `replicaOf` setting of another node. Throws for a node with `memory`. */
  get peerAddress(): string {
    if (this.#ports.peer === undefined)
      throw new KvorumError("ERR", `${this.id} has no peer port: start it without memory and cache`);
    return formatAddress(this.#addressOf("peer"));
  }

  #addressOf(service: Exclude<keyof Ports, "client">): Address {
    const [listen, port] = [this.#config[`${service}Listen`], this.#ports[service]];
    if (listen === undefined || port === undefined)
      throw new KvorumError("ERR", `${this.id} has no ${service} port: start it with ${service}Listen: 0`);
    return { host: connectableHost(listen.host), port };
  }

  #httpUrl(address: Address): string {
    return `${this.#config.tls ? "https" : "http"}://${formatAddress(address)}`;
  }
}

/** Returns the host at which this machine reaches a port that listens on `host`. */
export function connectableHost(host: string): string {
  return isWildcardHost(host) ? "127.0.0.1" : host;
}
