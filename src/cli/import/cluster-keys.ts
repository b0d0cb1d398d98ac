import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import type { KvClient } from "../../client/api/client.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { callCluster, openClient } from "../cluster/cluster-client.ts";
import type { Target } from "../target.ts";

/** Sends one command. Resolves with the reply, which may be an error. */
export type Ask = (words: readonly RequestArgument[]) => Promise<Reply>;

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
    const reply = await callCluster(await this.#clientOf(db), words);
    if (reply instanceof ReplyError && refusesAll.test(reply.message))
      throw new KvorumError("ERR", `${this.#name} refuses ${words[0]}: ${reply.message}`);
    return reply;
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
