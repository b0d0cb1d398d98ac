import { parseAddressOrPath } from "../../base/address.ts";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { type Connection, type ConnectionOptions, dialled } from "../../client/connection/connection.ts";
import { ConnectionError } from "../../client/errors.ts";
import { systemClock } from "../../platform/clock.ts";
import { systemDialer } from "../../platform/net/net-connect.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { isUntrustedCertificate } from "../../remote/connection-errors.ts";
import { visible } from "../../remote/escape.ts";
import { isUnsupported } from "../cluster-keys.ts";
import { pagesOf } from "../key-pages.ts";
import { infoField, serverIdsIn } from "./info.ts";
import { RedisLink } from "./redis-link.ts";
import { SlotOwners } from "./slot-owners.ts";

/**
 * `silenceMs` is long because Redis may be busy with a large value or another client's command. The heartbeat
 * prevents its `timeout` setting from closing idle connections.
 */
const timeouts = {
  connectMs: limits.commandConnectMs,
  callMs: 0,
  silenceMs: 120_000,
  heartbeatMs: 1_000,
} as const;

/** The number of connections that show whether an address still leads to an earlier server too. */
const samples = 16;

type Options = Pick<ConnectionOptions, "setup" | "name" | "onPush" | "onClosed" | "silenceMs">;

export type Login = Pick<ConnectionOptions, "username" | "password" | "tls">;

/**
 * Direct connections to a standalone server, or to the primaries of a Redis Cluster. All connections to one address
 * lead to the same process, so whatever one of them shows about its role and data holds for all. Nothing is retried.
 */
export class RedisNodes {
  readonly owners: SlotOwners;
  readonly login: Login;
  readonly #links = new Map<number, RedisLink>();
  readonly #connections = new Set<Connection>();
  /** The IDs of the server that each address has led to first. */
  readonly #serverIds = new Map<string, readonly string[]>();
  readonly #acceptsReplicas: boolean;
  #closed: ConnectionError | undefined;

  /** With `acceptsReplicas`, an address may also lead to the replicas of one primary, which suffices for a single copy. */
  constructor(address: string, { username, password, tls }: Login, acceptsReplicas: boolean = false) {
    this.#acceptsReplicas = acceptsReplicas;
    this.owners = new SlotOwners(address);
    this.login = { username, password, tls };
  }

  /** Reads the slot map of a Redis Cluster. */
  async discover(db: number): Promise<void> {
    const slots = await this.askOrThrow(db, ["CLUSTER", "SLOTS"]);
    this.owners.learn(slots, await this.link(db).ask(["CLUSTER", "NODES"]));
  }

  /** Returns the shared connections to a database. */
  link(db: number): RedisLink {
    const link = this.#links.get(db) ?? this.newLink(db);
    this.#links.set(db, link);
    return link;
  }

  /** Each connection of the link first executes `commands`. */
  newLink(db: number, commands: NonNullable<Options["setup"]> = []): RedisLink {
    const setup = db === 0 ? commands : [["SELECT", db], ...commands];
    return new RedisLink(this.owners, (address) => this.connect(address, { setup }));
  }

  async askOrThrow(db: number, words: readonly RequestArgument[]): Promise<Reply> {
    const reply = await this.link(db).ask(words);
    if (reply instanceof ReplyError) throw refusalOf(this.owners.home, words, reply);
    return reply;
  }

  /** Sends a command to every primary. The replies may be errors. */
  askAll(db: number, words: readonly RequestArgument[]): Promise<Reply[]> {
    return Promise.all(this.owners.nodes.map((node) => this.link(db).askNode(node, words)));
  }

  /** Lists the keys of a database on all primaries, page by page. */
  async *keys(db: number): AsyncGenerator<readonly Buffer[], void, undefined> {
    for (const node of this.owners.nodes) yield* pagesOf((words) => this.link(db).askNode(node, words));
  }

  /** Opens a connection. Rejects if it leads to another server than an earlier one to that address. */
  async connect(address: string, options: Options): Promise<Connection> {
    let isAccepted = false;
    const connection = await this.dial(address, {
      ...options,
      onClosed: (error) => void (isAccepted && options.onClosed?.(error)),
    });
    try {
      if (!(await this.#isSameServer(address, connection))) throw await this.#explainChange(address);
    } catch (error) {
      connection.destroy(new ConnectionError("CLOSED", "the server is not accepted"));
      throw error;
    }
    isAccepted = true;
    return connection;
  }

  async #isSameServer(address: string, connection: Connection): Promise<boolean> {
    const reply = await connection.call(["INFO"]);
    if (reply instanceof ReplyError && reply.code !== "NOPERM" && !isUnsupported(reply))
      throw refusalOf(address, ["INFO"], reply);
    const info = String(reply);
    const ids = serverIdsIn(info, this.#acceptsReplicas);
    if (!this.#serverIds.has(address)) this.#serverIds.set(address, ids);
    // An address that only serves to discover a Redis Cluster may lead to any of its nodes.
    const isSeed = infoField(info, "cluster_enabled") === "1" && !this.owners.isNode(address);
    return isSeed || this.#serverIds.get(address)!.some((id) => ids.includes(id));
  }

  /** Distinguishes a load balancer from a restart or failover, after which an import with --follow continues. */
  async #explainChange(address: string): Promise<Error> {
    for (let i = 0; i < samples; i++) {
      const connection = await this.dial(address, {});
      const isSame = await this.#isSameServer(address, connection).finally(() => connection.close());
      if (isSame)
        return new KvorumError(
          "ERR",
          `${address} distributes connections over several servers, whose data may differ: specify the address of the primary itself`,
        );
    }
    return new ConnectionError("CLOSED", `${address} now leads to another server`);
  }

  /** Opens a connection to whichever server answers at an address. */
  async dial(address: string, options: Options): Promise<Connection> {
    if (this.#closed !== undefined) throw this.#closed;
    const server = { ...parseAddressOrPath(address)!, ...this.login, ...timeouts };
    const onClosed = (error: ConnectionError | undefined): void => {
      this.#connections.delete(connection);
      options.onClosed?.(error);
    };
    const connection = dialled(
      { ...server, bulkForm: "bytes", name: "kvorum-import", ...options, onClosed },
      { dialer: systemDialer, clock: systemClock },
    );
    this.#connections.add(connection);
    await connection.introduce().catch((error: unknown) => {
      this.#connections.delete(connection);
      throw explainConnectionError(error, address);
    });
    return connection;
  }

  /** Closes the connections to one node, and rejects their commands. */
  disconnect(address: string, reason: string): void {
    for (const connection of this.#connections)
      if (connection.address === address) connection.destroy(new ConnectionError("CLOSED", reason));
  }

  /** Rejects all pending and future commands. */
  close(reason: string): void {
    this.#closed ??= new ConnectionError("CLOSED", reason);
    for (const connection of this.#connections) connection.destroy(this.#closed);
  }
}

export function refusalOf(
  address: string,
  [command]: readonly unknown[],
  { message }: ReplyError,
): KvorumError {
  return new KvorumError("ERR", `${address} refuses ${command}: ${visible(message)}`);
}

function explainConnectionError(error: unknown, address: string): unknown {
  if (!(error instanceof ConnectionError)) return error;
  if (isUntrustedCertificate(error.message))
    return new ConnectionError(error.code, `${error.message}; specify the CA certificate with --cacert FILE`);
  if (error.code !== "REFUSED") return error;
  const advice = error.message.startsWith("NOAUTH")
    ? "requires a password: set KVORUM_SOURCE_PASSWORD, or pass --source-password"
    : `refuses this client: ${visible(error.message)}`;
  return new ConnectionError("REFUSED", `${address} ${advice}`);
}
