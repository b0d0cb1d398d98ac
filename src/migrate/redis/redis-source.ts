import { formatAddress, parseAddress } from "../../base/address.ts";
import { KvorumError, UsageError } from "../../base/errors.ts";
import { type Connection, connect } from "../../client/connection/connection.ts";
import { ConnectionError, KvClientError } from "../../client/errors.ts";
import { type Settings, settingsOf } from "../../client/options/options.ts";
import { systemClock } from "../../platform/clock.ts";
import { systemDialer, type TlsOptions } from "../../platform/net/net-connect.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { visible } from "../../remote/escape.ts";
import { ClusterKeys, type Databases, type SendCommand } from "../cluster-keys.ts";
import { isShardedIn } from "../cluster-shards.ts";
import { pagesOf } from "../key-pages.ts";
import type { KeySource } from "./key-transfer.ts";
import { RedisLink } from "./redis-link.ts";
import { SlotOwners } from "./slot-owners.ts";

/**
 * The inactivity timeout. It is long because Redis may be busy with a large value or another client's
 * command.
 */
const silenceMs = 120_000;
const connectMs = 5_000;

/** Credentials and TLS options for the source, in addition to those in its URL. */
export interface SourceOptions {
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  readonly tls?: TlsOptions | undefined;
}

/** The server being imported: standalone Redis, Redis Cluster, or kvorum. */
export class RedisSource implements KeySource {
  /** The server's address as HOST:PORT. */
  readonly address: string;
  /** The reply to INFO, as of the last call of `databases`. */
  info = "";
  readonly #settings: Settings;
  /** The database given in the URL, if any. */
  readonly #db: number | undefined;
  readonly #owners: SlotOwners;
  /** Connections by database number, for commands that do not address a single key. */
  readonly #links = new Map<number, RedisLink>();
  readonly #connections = new Set<Connection>();
  /** Whether the server is older than Redis 7.0 and therefore has PTTL but not PEXPIRETIME. */
  #isOld = false;
  /**
   * Used instead of direct connections if the source is kvorum, so that the import survives the failure of a
   * member.
   */
  #kvorum: ClusterKeys | undefined;

  /**
   * `url` is redis://[USER:PASSWORD@]HOST:PORT[/DATABASE], or rediss://… for TLS. Throws `UsageError` if it
   * is invalid.
   */
  constructor(url: string, options: SourceOptions) {
    this.#settings = readSettings(url, options);
    this.address = formatAddress(this.#settings.seeds[0]!);
    this.#db = /^\w+:\/\/[^/]+\/\d/.test(url) ? this.#settings.database : undefined;
    this.#owners = new SlotOwners(this.address);
  }

  /** Whether all databases are copied rather than a single one. */
  get isWhole(): boolean {
    return this.#db === undefined;
  }

  get isKvorum(): boolean {
    return this.info.includes("kvorum_version:");
  }

  /**
   * Detects the server type and returns the databases that currently have keys. If the URL names a database,
   * only that one is considered.
   */
  async databases(): Promise<Databases> {
    const first = this.#db ?? 0;
    const info = String(await this.#valid(first, ["INFO"]));
    this.info = info;
    const { seeds, username, password, tls } = this.#settings;
    this.#isOld = Number(/^redis_version:(\d+)/m.exec(info)?.[1]) < 7;
    if (this.isKvorum && (tls === undefined || isShardedIn(info)))
      this.#kvorum ??= new ClusterKeys({ addresses: seeds, username, password, db: 0, tls }, this.address);
    else if (/^cluster_enabled:1/m.test(info) && !this.isKvorum)
      this.#owners.learn(
        await this.#valid(first, ["CLUSTER", "SLOTS"]),
        await this.call(first, ["CLUSTER", "NODES"]),
      );
    // Do not rely on INFO here: the member that answered it may lag behind the others.
    if (this.#db === undefined && this.#kvorum !== undefined) return this.#kvorum.databases();
    if (isShardedIn(info)) return new Map([[first, await this.#kvorum!.size(first)]]);
    // The INFO of a proxy or Sentinel has no keyspace section. Do not mistake that for an empty server.
    const hasKeyspace = /^(?:# Keyspace|db\d+:)/m.test(info);
    const words = this.#db === undefined && hasKeyspace ? ["INFO", "keyspace"] : ["DBSIZE"];
    const databases = new Map<number, number>();
    for (const reply of await this.#askAll(first, words)) {
      if (reply instanceof ReplyError) throw this.#refusal(reply, words);
      const sizes = typeof reply === "number" ? [[first, reply] as const] : databasesIn(String(reply));
      for (const [db, keys] of sizes) databases.set(db, keys + (databases.get(db) ?? 0));
    }
    return databases;
  }

  /** Sends a command without a key. Resolves with the reply, which may be any error. */
  call(db: number, words: readonly RequestArgument[]): Promise<Reply> {
    return this.#kvorum?.call(db, words) ?? this.#linkOf(db).ask(words);
  }

  /** Sends a command to every primary, because each Redis Cluster primary has its own users and functions. */
  async callNodes(words: readonly RequestArgument[]): Promise<Reply[]> {
    return this.#kvorum === undefined ? this.#askAll(this.#db ?? 0, words) : [await this.call(0, words)];
  }

  /**
   * Returns a function that sends key commands to database `db`. Each call to `open` gets its own
   * connections.
   */
  open(db: number): SendCommand {
    const kvorum = this.#kvorum;
    if (kvorum !== undefined) return (words) => kvorum.ask(db, words);
    const link = this.#newLink(db);
    return async (words) => {
      if (words[0] === "PEXPIRETIME" && this.#isOld) return deadlineFrom(await link.ask(["PTTL", words[1]!]));
      const reply = await link.ask(words);
      const isRefused = reply instanceof ReplyError && fatalErrors.test(reply.message);
      if (isRefused && !optionalCommands.has(String(words[0]))) throw this.#refusal(reply, words);
      return reply;
    };
  }

  /**
   * Lists the keys of a database, page by page. A key that exists throughout the scan is returned at least
   * once.
   */
  async *keys(db: number): AsyncGenerator<readonly Buffer[], void, undefined> {
    const kvorum = this.#kvorum;
    if (kvorum !== undefined) {
      yield* kvorum.keys(db);
      return;
    }
    const link = this.#linkOf(db);
    for (const node of this.#owners.nodes) yield* pagesOf((words) => link.askNode(node, words));
    if (this.isKvorum && isShardedIn(String(await this.#valid(db, ["INFO"]))))
      throw new KvorumError(
        "ERR",
        `${this.address} was split into shards while its keys were listed: run the command again`,
      );
  }

  /**
   * Returns a token that changes with every write to Redis, or undefined if the server does not provide
   * enough information.
   */
  async writes(): Promise<string | undefined> {
    if (this.#kvorum !== undefined) return undefined;
    const answers = await this.#askAll(this.#db ?? 0, ["INFO", "persistence"]);
    const counters = answers.map((text) => String(text).match(writeCounters) ?? []);
    const isKnown = counters.every((found) => found.length === 3 && found.join().includes("in_progress:0"));
    return isKnown ? counters.join() : undefined;
  }

  close(reason: string): void {
    this.#kvorum?.destroy(reason);
    for (const connection of this.#connections) connection.destroy(new ConnectionError("CLOSED", reason));
    this.#connections.clear();
  }

  async #valid(db: number, words: readonly RequestArgument[]): Promise<Reply> {
    const reply = await this.#linkOf(db).ask(words);
    if (reply instanceof ReplyError) throw this.#refusal(reply, words);
    return reply;
  }

  #askAll(db: number, words: readonly RequestArgument[]): Promise<Reply[]> {
    return Promise.all(this.#owners.nodes.map((node) => this.#linkOf(db).askNode(node, words)));
  }

  #linkOf(db: number): RedisLink {
    const link = this.#links.get(db) ?? this.#newLink(db);
    this.#links.set(db, link);
    return link;
  }

  #newLink(db: number): RedisLink {
    return new RedisLink(this.#owners, (address) => this.#connect(address, db));
  }

  async #connect(address: string, db: number): Promise<Connection> {
    const { username, password, tls } = this.#settings;
    const { host, port } = parseAddress(address)!;
    const setup = db === 0 ? [] : [["SELECT", db]];
    const options = { host, port, username, password, tls, setup, bulkForm: "bytes" as const };
    const times = { connectMs, callMs: 0, silenceMs };
    const outside = { dialer: systemDialer, clock: systemClock };
    try {
      const connection = await connect({ ...options, ...times, name: "kvorum-import" }, outside);
      this.#connections.add(connection);
      return connection;
    } catch (error) {
      throw explainConnectionError(error, address);
    }
  }

  #refusal({ message }: ReplyError, [command]: readonly unknown[]): KvorumError {
    return new KvorumError("ERR", `${this.address} refuses ${command}: ${visible(message)}`);
  }
}

function readSettings(url: string, { username, password, tls }: SourceOptions): Settings {
  try {
    return settingsOf({
      addresses: url,
      ...(username !== undefined && { username }),
      ...(password !== undefined && { password }),
      ...(tls !== undefined && { tls }),
    });
  } catch (error) {
    if (!(error instanceof KvClientError)) throw error;
    if (error.message.startsWith("addresses")) throw new UsageError(example);
    throw new UsageError(`the source: ${error.message}`);
  }
}

function explainConnectionError(error: unknown, address: string): unknown {
  if (!(error instanceof ConnectionError) || error.code !== "REFUSED") return error;
  const advice = error.message.startsWith("NOAUTH")
    ? "requires a password: set KVORUM_SOURCE_PASSWORD, or pass --source-password"
    : `refuses this client: ${visible(error.message)}`;
  return new ConnectionError("REFUSED", `${address} ${advice}`);
}

/** Parses the key count of each non-empty database from INFO. */
function databasesIn(info: string): Databases {
  return new Map(
    [...info.matchAll(/^db(\d+):keys=(\d+)/gm)].map(([, db, keys]) => [Number(db), Number(keys)]),
  );
}

/**
 * Returns the replication ID from an INFO reply. It is shared by all members of a kvorum cluster, and by a
 * Redis primary and its replicas.
 */
export function replicationIdIn(info: string): string | undefined {
  return /^master_replid:(\w+)/m.exec(info)?.[1];
}

/** Converts a PTTL reply to an absolute expiry time. Negative values and errors pass through. */
function deadlineFrom(ttl: Reply): Reply {
  return typeof ttl === "number" && ttl >= 0 ? systemClock.wallMs() + ttl : ttl;
}

const example = "the source is not a valid Redis URL: expected redis://[USER:PASSWORD@]HOST:PORT[/DATABASE]";
/** Matches errors that affect all keys, not just the one in the command. */
const fatalErrors = /^(?:NO(?!GROUP)[A-Z]+|LOADING|BUSY|MASTERDOWN|CLUSTERDOWN|ERR unknown command)/;
/**
 * Commands that are allowed to fail. Without MEMORY, sizes are guessed; without HPEXPIRETIME, hash fields get
 * no TTL.
 */
const optionalCommands: ReadonlySet<string> = new Set(["MEMORY", "HPEXPIRETIME"]);
const writeCounters = /^rdb_(?:changes_since_last_save|last_save_time|bgsave_in_progress):.*$/gm;
