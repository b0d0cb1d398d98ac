import { formatAddress, parseAddress } from "../../base/address.ts";
import { KvorumError, UsageError } from "../../base/errors.ts";
import { ConnectionError, KvClientError } from "../../client/errors.ts";
import { type Settings, settingsOf } from "../../client/options/options.ts";
import { systemClock } from "../../platform/clock.ts";
import type { TlsOptions } from "../../platform/net/net-connect.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import {
  ClusterKeys,
  type Commands,
  type Databases,
  isUnsupported,
  type SendCommand,
} from "../cluster-keys.ts";
import { isShardedIn, shardsOf } from "../cluster-shards.ts";
import { isMissingDatabase } from "../databases.ts";
import { tooLarge } from "../read-value.ts";
import { databasesIn, infoField, isKvorumIn, primaryIn, replicasIn } from "./info.ts";
import type { KeySource } from "./key-transfer.ts";
import { RedisNodes, refusalOf } from "./redis-nodes.ts";

/** Options for the source, in addition to those in its URL. */
export interface SourceOptions {
  readonly username?: string | undefined;
  readonly password?: string | undefined;
  readonly tls?: TlsOptions | undefined;
  /** Makes reads from kvorum linearizable, so that a value is never older than its invalidation. */
  readonly isFollowing?: boolean;
}

/** The server being imported: standalone Redis, Redis Cluster, or kvorum. */
export class RedisSource implements KeySource {
  /** The server's address as HOST:PORT. */
  readonly address: string;
  /** The reply to INFO, as of the last call of `databases`. */
  info = "";
  readonly nodes: RedisNodes;
  readonly #settings: Settings;
  readonly #isFollowing: boolean;
  /** The database given in the URL, if any. */
  readonly #db: number | undefined;
  /** Whether the server is older than Redis 7.0 and therefore has PTTL but not PEXPIRETIME. */
  #isOld = false;
  /**
   * Used instead of direct connections if the source is kvorum, so that the import survives the failure of a
   * member.
   */
  #kvorum: ClusterKeys | undefined;

  /**
   * `url` is redis://[USER:PASSWORD@]HOST:PORT[/DATABASE], or rediss://… for TLS. Throws `UsageError` if it
   * is invalid. `address` selects another node of the same cluster.
   */
  constructor(url: string, options: SourceOptions, address?: string) {
    this.#settings = readSettings(url, options);
    this.#isFollowing = options.isFollowing ?? false;
    this.address = address ?? formatAddress(this.#settings.seeds[0]!);
    this.#db = /^\w+:\/\/[^/]+\/\d/.test(url) ? this.#settings.database : undefined;
    this.nodes = new RedisNodes(this.address, this.#settings, !this.#isFollowing);
  }

  /** Whether all databases are copied rather than a single one. */
  get isWhole(): boolean {
    return this.#db === undefined;
  }

  /** Whether a database is among those to copy. */
  includes(db: number): boolean {
    return this.isWhole || db === this.#db;
  }

  async hasDatabase(db: number): Promise<boolean> {
    if (!this.includes(db)) return false;
    try {
      await this.call(db, ["DBSIZE"]);
      return true;
    } catch (error) {
      if (isMissingDatabase(error)) return false;
      throw error;
    }
  }

  get isKvorum(): boolean {
    return isKvorumIn(this.info);
  }

  /**
   * Detects the server type and returns the databases that currently have keys. If the URL names a database,
   * only that one is considered.
   */
  async databases(): Promise<Databases> {
    const first = this.#db ?? 0;
    const info = String(await this.nodes.askOrThrow(first, ["INFO"]));
    this.info = info;
    const { seeds, username, password, tls } = this.#settings;
    this.#isOld = Number(/^redis_version:(\d+)/m.exec(info)?.[1]) < 7;
    if (this.isKvorum && (tls === undefined || isShardedIn(info)))
      this.#kvorum ??= new ClusterKeys(
        { addresses: [parseAddress(this.address)!, ...seeds.slice(1)], username, password, db: 0, tls },
        this.address,
        this.#isFollowing,
      );
    else if (/^cluster_enabled:1/m.test(info) && !this.isKvorum) await this.nodes.discover(first);
    // Do not rely on INFO here: the member that answered it may lag behind the others.
    if (this.#db === undefined && this.#kvorum !== undefined) return this.#kvorum.databases();
    if (isShardedIn(info)) return new Map([[first, await this.#kvorum!.size(first)]]);
    // The INFO of a proxy or Sentinel has no keyspace section. Do not mistake that for an empty server.
    const hasKeyspace = /^(?:# Keyspace|db\d+:)/m.test(info);
    const words = this.#db === undefined && hasKeyspace ? ["INFO", "keyspace"] : ["DBSIZE"];
    const replies = await this.nodes.askAll(first, words);
    for (const reply of replies) if (reply instanceof ReplyError) throw refusalOf(this.address, words, reply);
    if (words[0] === "INFO") return databasesIn(replies.map(String));
    return new Map([[first, replies.reduce((sum: number, keys) => sum + Number(keys), 0)]]);
  }

  /**
   * Returns one node of each shard that receives all its writes, and text that changes when slots move. Call
   * `databases` first.
   */
  async topology(): Promise<{ readonly primaries: readonly string[]; readonly slots: string }> {
    if (!this.isKvorum) {
      if (infoField(this.info, "cluster_enabled") === "1") await this.nodes.discover(0);
      return { primaries: this.nodes.owners.nodes, slots: this.nodes.owners.layout };
    }
    const shards = await shardsOf((db, words) => this.call(db, words), this.address);
    const primaries = shards.map(({ shard, members, leader }) => {
      const member = members.find(({ id }) => id === leader) ?? members[0];
      if (member === undefined)
        throw new ConnectionError("UNREACHABLE", `the members of shard ${shard} are not known`);
      // The port for cluster clients reports only the changes of its own shard.
      return member.clusterClient ?? member.client;
    });
    return {
      primaries: shards.length === 0 ? [this.address] : primaries,
      slots: shards.map(({ shard }) => shard).join(),
    };
  }

  /** The addresses of a kvorum cluster or Redis Cluster, as of the last call of `databases`. None for other servers. */
  get clusterNodes(): readonly string[] {
    const { address, info } = this;
    if (this.isKvorum)
      return [primaryIn(info) ?? [], replicasIn(info).map((each) => each.address), address].flat();
    return infoField(info, "cluster_enabled") === "1" ? [address, ...this.nodes.owners.nodes] : [];
  }

  /** Sends a command on a shared connection. Resolves with the reply, which may be any error. */
  call(db: number, words: readonly RequestArgument[]): Promise<Reply> {
    return this.#kvorum?.call(db, words) ?? this.nodes.link(db).ask(words);
  }

  /** Sends a command to every primary, because each Redis Cluster primary has its own users and functions. */
  async callNodes(words: readonly RequestArgument[]): Promise<Reply[]> {
    return this.#kvorum === undefined ? this.nodes.askAll(this.#db ?? 0, words) : [await this.call(0, words)];
  }

  /**
   * Returns a function that sends key commands to database `db`. Each call to `open` gets its own
   * connections.
   */
  open(db: number): SendCommand {
    const kvorum = this.#kvorum;
    if (kvorum !== undefined) return (words) => kvorum.ask(db, words);
    // A load balancer may lead to another member than the one that sends the invalidations.
    const setup = this.isKvorum && this.#isFollowing ? [["CONSISTENCY", "READ", "linearizable"]] : [];
    const link = this.nodes.newLink(db, setup);
    const pipeline = async (commands: Commands): Promise<Reply[]> => {
      const sent = this.#isOld
        ? commands.map((words) => (words[0] === "PEXPIRETIME" ? words.with(0, "PTTL") : words))
        : commands;
      return (await link.pipeline(sent)).map((reply, i) => this.#checked(commands[i]!, reply));
    };
    const ask: SendCommand = async (words) => (await pipeline([words]))[0]!;
    return Object.assign(ask, { pipeline });
  }

  /** Returns the reply to a key command as a current Redis would give it. Throws an error that affects all keys. */
  #checked(words: readonly RequestArgument[], reply: Reply): Reply {
    if (!(reply instanceof ReplyError))
      return this.#isOld && words[0] === "PEXPIRETIME" ? deadlineFrom(reply) : reply;
    // Without DUMP, every value is read with the commands of its type.
    if (words[0] === "DUMP" && isUnsupported(reply)) return tooLarge;
    if (fatalErrors.test(reply.message) && !optionalCommands.has(String(words[0])))
      throw refusalOf(this.address, words, reply);
    return reply;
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
    yield* this.nodes.keys(db);
    if (this.isKvorum && isShardedIn(String(await this.nodes.askOrThrow(db, ["INFO"]))))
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
    const answers = await this.nodes.askAll(this.#db ?? 0, ["INFO", "persistence"]);
    const counters = answers.map((text) => String(text).match(writeCounters) ?? []);
    const isKnown = counters.every((found) => found.length === 3 && found.join().includes("in_progress:0"));
    return isKnown ? counters.join() : undefined;
  }

  close(reason: string): void {
    this.#kvorum?.destroy(reason);
    this.nodes.close(reason);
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

/**
 * Returns the replication ID from an INFO reply. It is shared by all members of a kvorum cluster, and by a
 * Redis primary and its replicas.
 */
export function replicationIdIn(info: string): string | undefined {
  return infoField(info, "master_replid");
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
 * no TTL; without BF.SCANDUMP, a large Bloom filter is reported.
 */
const optionalCommands: ReadonlySet<string> = new Set(["MEMORY", "HPEXPIRETIME", "BF.SCANDUMP"]);
const writeCounters = /^rdb_(?:changes_since_last_save|last_save_time|bgsave_in_progress):.*$/gm;
