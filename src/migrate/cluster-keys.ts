import { X509Certificate } from "node:crypto";
import { parseAddressOrPath } from "../base/address.ts";
import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import type { KvClient } from "../client/api/client.ts";
import { ConnectionError, KvClientError } from "../client/errors.ts";
import { commandNamed } from "../protocol/commands/table.ts";
import { type Reply, ReplyError } from "../protocol/reply.ts";
import type { RequestArgument } from "../protocol/request-encoder.ts";
import type { ShardInfo } from "../protocol/shard-map.ts";
import { isStagingName } from "../protocol/staging-name.ts";
import { callCluster, openClient } from "../remote/cluster-client.ts";
import type { Target } from "../remote/target.ts";
import { callShard, shardsOf } from "./cluster-shards.ts";
import { pagesOf } from "./key-pages.ts";
import { replyFieldsOf } from "./pages.ts";

export type Commands = readonly (readonly RequestArgument[])[];

/** Sends one command. Resolves with the reply, which may be an error. */
export interface SendCommand {
  (words: readonly RequestArgument[]): Promise<Reply>;
  /** Sends several commands without a promise for each. Callers use `askEach`. */
  readonly pipeline?: (commands: Commands) => Promise<Reply[]>;
}

/** Sends one command to database `db`. Resolves with the reply, which may be an error. */
export type Call = (db: number, words: readonly RequestArgument[]) => Promise<Reply>;

/** Whether an error says that the server, or a member of its cluster, does not have the command. */
export function isUnsupported({ message }: ReplyError): boolean {
  return /^ERR (?:unknown (?:sub)?command|'[^']+' needs a newer release)/i.test(message);
}

/** Whether a command has lost its connection, and the client did not retry it. */
export function isUnknownOutcome(error: unknown): boolean {
  return error instanceof KvClientError && error.applied === "maybe";
}

/** Key counts by database number. */
export type Databases = ReadonlyMap<number, number>;

/**
 * Access to all databases of a cluster, with one client per database. Commands are retried across leader
 * changes, and writes are applied exactly once. The clients send each key to its shard, and SCAN, DBSIZE and
 * FUNCTION LOAD to all shards.
 */
export class ClusterKeys {
  /** The databases that have received a command that stores data. */
  readonly writtenDatabases: Set<number> = new Set();
  readonly #target: Target;
  readonly #clients = new Map<number, Promise<KvClient>>();
  /** The client that connected first. */
  #first: KvClient | undefined;
  /** The name of the cluster in error messages. */
  name: string;
  readonly #isLinearizable: boolean;
  #shardCheck: Promise<void> | undefined;
  #databaseCount: number | undefined;
  #destroyed: ConnectionError | undefined;

  constructor(target: Target, name: string = "the cluster", isLinearizable: boolean = false) {
    this.#target = target;
    this.name = name;
    this.#isLinearizable = isLinearizable;
  }

  /**
   * Sends a command to database `db`. Resolves with the reply, which may be an error specific to this key.
   * Rejects on errors that would affect every key, such as OOM.
   */
  async ask(db: number, words: readonly RequestArgument[]): Promise<Reply> {
    const reply = await this.call(db, words);
    if (
      reply instanceof ReplyError &&
      fatalErrors.test(reply.message) &&
      !optionalCommands.has(String(words[0]))
    )
      throw new KvorumError(
        "ERR",
        `${this.name} refuses ${words[0]}: ${reply.message.replace(/\.$/, "")}${adviceOf(words, reply)}`,
      );
    return reply;
  }

  /** Sends a command to database `db`. Resolves with the reply, which may be any error. */
  async call(db: number, words: readonly RequestArgument[]): Promise<Reply> {
    const client = await this.#clientOf(db);
    if (commandNamed(String(words[0]).toLowerCase())?.denyOom) this.writtenDatabases.add(db);
    try {
      return await callCluster(client, words);
    } catch (error) {
      if (!isUnknownOutcome(error) || !nodeQueries.test(words.slice(0, 2).join(" "))) throw error;
      return callCluster(client, words);
    }
  }

  /** Returns the current shards, or none if the cluster was never split. */
  shards(): Promise<readonly ShardInfo[]> {
    return shardsOf((db, words) => this.call(db, words), this.name);
  }

  /** Sends a command without a key to every shard. Only the reply of a cluster without shards may be an error. */
  async callShards(words: readonly RequestArgument[]): Promise<Reply[]> {
    const shards = await this.shards();
    if (shards.length === 0) return [await this.call(0, words)];
    return Promise.all(shards.map((shard) => this.callShard(shard, 0, words)));
  }

  /** Sends a command without a key to one shard. Rejects on an error reply. */
  callShard(shard: ShardInfo, db: number, words: readonly RequestArgument[]): Promise<Reply> {
    return callShard({ ...this.#target, db }, shard, words, callMs);
  }

  /**
   * Lists the keys of a database, page by page. Rejects at the end if a shard was split or merged meanwhile, because keys
   * may then have been missed or listed twice.
   */
  async *keys(db: number): AsyncGenerator<readonly Buffer[], void, undefined> {
    await this.#checkShards();
    const layout = async (): Promise<string> => (await this.shards()).map(({ shard }) => shard).join();
    const before = await layout();
    yield* pagesOf((words) => this.ask(db, words));
    if (db === 0 && (await layout()) !== before)
      throw new KvorumError(
        "ERR",
        `${this.name} was split or merged while its keys were listed: run the command again`,
      );
  }

  /** The common name (CN) of this client's TLS certificate, or undefined if it has none. */
  get certifiedName(): string | undefined {
    const cert = this.#target.tls?.cert;
    return cert === undefined ? undefined : /^CN=(.*)$/m.exec(new X509Certificate(String(cert)).subject)?.[1];
  }

  async size(db: number): Promise<number> {
    await this.#checkShards();
    return Number(await this.ask(db, ["DBSIZE"]));
  }

  /**
   * Returns the number of the database that the cluster's etcd API serves (the `etcd-database` setting), or 0
   * if the server's release lacks that setting.
   */
  async etcdDatabase(): Promise<number> {
    const info = await this.call(0, ["INFO", "server"]);
    return Number(/^etcd_database:(\d+)/m.exec(String(info))?.[1] ?? 0);
  }

  /** Returns the number of databases. It searches with SELECT, because CONFIG and INFO may be denied or disabled. */
  async databaseCount(): Promise<number> {
    if (this.#databaseCount !== undefined) return this.#databaseCount;
    const likely: number[] = [limits.databases, limits.databases - 1];
    let [min, max]: [number, number] = [1, limits.databasesMax];
    while (min < max) {
      const db = likely.find((each) => each >= min && each < max) ?? (min + max) >>> 1;
      try {
        await this.#clientOf(db);
        min = db + 1;
      } catch (error) {
        if (!String(error).includes("DB index is out of range")) throw error;
        max = db;
      }
    }
    this.#databaseCount = min;
    return min;
  }

  /** Returns the key count of each non-empty database. */
  async databases(): Promise<Databases> {
    const all = Array.from({ length: await this.databaseCount() }, (_, db) => this.size(db));
    return new Map([...(await Promise.all(all)).entries()].filter(([, keys]) => keys > 0));
  }

  async close(): Promise<void> {
    for (const client of this.#clients.values()) await client.then((open) => open.close()).catch(() => {});
  }

  /** Closes all clients and rejects pending and future commands with `reason`. */
  destroy(reason: string): void {
    this.#destroyed = new ConnectionError("CLOSED", reason);
    for (const client of this.#clients.values()) client.then((open) => open.destroy(reason)).catch(() => {});
  }

  /**
   * Rejects unless SCAN and DBSIZE cover all shards. With `redirect forward` the server sends them to all, and
   * otherwise the client does, so the shards must agree on that setting.
   */
  #checkShards(): Promise<void> {
    this.#shardCheck ??= this.callShards(["KVORUM", "STATUS"]).then((replies) => {
      if (replies.length === 1) return;
      if (new Set(replies.map((reply) => String(replyFieldsOf(reply).redirect))).size === 1) return;
      throw new KvorumError(
        "ERR",
        `the shards of ${this.name} differ in the setting redirect: set it on all members`,
      );
    });
    return this.#shardCheck.catch((error: unknown) => {
      this.#shardCheck = undefined;
      throw error;
    });
  }

  #clientOf(db: number): Promise<KvClient> {
    if (this.#destroyed !== undefined) throw this.#destroyed;
    const known = this.#clients.get(db);
    if (known !== undefined) return known;
    const client = this.#open(db);
    this.#clients.set(db, client);
    client.then(
      (open) => (this.#first ??= open),
      () => this.#clients.delete(db),
    );
    return client;
  }

  /**
   * Connects at the addresses of the target, or else at those of the members that the first client has discovered.
   * The target comes first, because behind a tunnel the advertised addresses can lead to other servers.
   */
  async #open(db: number): Promise<KvClient> {
    const openAt = (addresses: Target["addresses"]): Promise<KvClient> =>
      openClient(
        { ...this.#target, addresses, db },
        { timeoutMs: callMs, silenceMs, readFrom: "leader", isLinearizable: this.#isLinearizable },
      );
    try {
      return await openAt(this.#target.addresses);
    } catch (error) {
      const isRefused = error instanceof ConnectionError && error.code === "REFUSED";
      if (isRefused || this.#first === undefined) throw error;
      return openAt(this.#first.nodes.map((name) => parseAddressOrPath(name)!));
    }
  }
}

/** Returns the advice for a refused command, or "". */
function adviceOf(words: readonly RequestArgument[], { code }: ReplyError): string {
  const key = words[words[0] === "EVAL" ? 3 : 1];
  const isStaged = Buffer.isBuffer(key) && isStagingName(key, 0, key.length);
  if (code === "OOM")
    return `; raise the memory limit and run the command again${isStaged ? ". Replacing a large key needs room for both its old and its new value" : ""}`;
  if (code !== "NOPERM") return "";
  if (!isStaged) return "; grant this permission and run the command again";
  return "; a large value is built in a staging key: allow +eval +@keyspace, and the names KEY:kvorum-import:*";
}

/** Commands that the client does not retry because they address one node. Here, any member may answer them. */
const nodeQueries = /^(?:INFO|KVORUM STATUS|CONFIG GET|(?:ACL|CLIENT) LIST)\b/;
/** Matches errors that affect all keys, not just the one in the command. */
const fatalErrors =
  /^(?:OOM|MISCONF|NO(?!GROUP)[A-Z]+|LOADING|BUSY|READONLY|CLUSTERDOWN|ERR unknown command|ERR '[^']+' needs a newer release)/;
/** Commands whose callers handle their absence. Redis before 7.4 lacks HPEXPIRETIME, and any server may lack a module. */
const optionalCommands: ReadonlySet<string> = new Set(["BF.LOADCHUNK", "HPEXPIRETIME", "JSON.TYPE"]);
/**
 * The command timeout. It allows for an election, or for a cluster that is still busy with earlier writes.
 */
const callMs = 60_000;
/** The time after which a member that does not reply is replaced by another one. */
export const silenceMs = 15_000;
