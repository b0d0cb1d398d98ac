import { X509Certificate } from "node:crypto";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { KvClient } from "../../client/api/client.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { callCluster, openClient } from "../cluster/cluster-client.ts";
import type { Target } from "../target.ts";

/** Sends one command. Resolves with the reply, which may be an error. */
export type Ask = (words: readonly RequestArgument[]) => Promise<Reply>;

/** Sends one command about a database. Resolves with the reply, which may be an error. */
export type Call = (db: number, words: readonly RequestArgument[]) => Promise<Reply>;

/** Whether an error says that the server, or a member of its cluster, does not have the command. */
export function isUnsupported({ message }: ReplyError): boolean {
  return /^ERR (?:unknown (?:sub)?command|'[^']+' needs a newer release)/i.test(message);
}

/** Numbers of keys by database. */
export type Databases = ReadonlyMap<number, number>;

/** The databases of a cluster. Calls wait for a new leader, and writes are applied once. */
export class ClusterKeys {
  readonly #target: Target;
  readonly #clients = new Map<number, Promise<KvClient>>();
  /** What errors call it. */
  readonly #name: string;

  constructor(target: Target, name: string = "the cluster") {
    this.#target = target;
    this.#name = name;
  }

  /**
   * Sends a command about a database. Resolves with the reply, which is an error if the cluster refuses this key. Rejects if it
   * would refuse all others as well.
   */
  async ask(db: number, words: readonly RequestArgument[]): Promise<Reply> {
    const reply = await this.call(db, words);
    if (reply instanceof ReplyError && refusesAll.test(reply.message))
      throw new KvorumError("ERR", `${this.#name} refuses ${words[0]}: ${reply.message}`);
    return reply;
  }

  /** Sends a command about a database. Resolves with the reply, which may be any error. */
  async call(db: number, words: readonly RequestArgument[]): Promise<Reply> {
    return callCluster(await this.#clientOf(db), words);
  }

  /** The common name in the certificate with which this client connects. */
  get certifiedName(): string | undefined {
    const cert = this.#target.tls?.cert;
    return cert === undefined ? undefined : /^CN=(.*)$/m.exec(new X509Certificate(String(cert)).subject)?.[1];
  }

  async size(db: number): Promise<number> {
    return Number(await this.ask(db, ["DBSIZE"]));
  }

  /** The databases that have keys. */
  async databases(): Promise<Databases> {
    const all = Array.from({ length: limits.databases }, (_, db) => this.size(db));
    return new Map([...(await Promise.all(all)).entries()].filter(([, keys]) => keys > 0));
  }

  async close(): Promise<void> {
    for (const client of this.#clients.values()) await client.then((open) => open.close()).catch(() => {});
  }

  /** Gives all calls up that have no reply yet. */
  destroy(reason: string): void {
    for (const client of this.#clients.values()) client.then((open) => open.destroy(reason)).catch(() => {});
  }

  #clientOf(db: number): Promise<KvClient> {
    const known = this.#clients.get(db);
    if (known !== undefined) return known;
    const client = openClient({ ...this.#target, db }, { timeoutMs: callMs, silenceMs, readFrom: "leader" });
    this.#clients.set(db, client);
    return client;
  }
}

/** Errors that have nothing to do with the key. */
const refusesAll =
  /^(?:OOM|MISCONF|NO(?!GROUP)[A-Z]+|LOADING|BUSY|READONLY|CLUSTERDOWN|ERR unknown command|ERR '[^']+' needs a newer release)/;
/** Long enough for an election, and for a cluster that is busy with what came before. */
const callMs = 60_000;
const silenceMs = 15_000;
