import { formatAddress } from "../base/address.ts";
import { limits } from "../base/limits.ts";
import { sleep, systemClock } from "../platform/clock.ts";
import type { Reply } from "../protocol/reply.ts";
import type { RequestArgument } from "../protocol/request-encoder.ts";
import type { RdbVersion } from "../rdb/version.ts";
import { clusterStatus } from "../remote/cluster-status.ts";
import type { Target } from "../remote/target.ts";
import { ClusterKeys } from "./cluster-keys.ts";
import { isKvorumIn } from "./redis/info.ts";
import { RedisDestination } from "./redis/redis-destination.ts";
import { type Login, RedisNodes } from "./redis/redis-nodes.ts";
import { replicationIdIn } from "./redis/redis-source.ts";
import { StagingKeys } from "./staging-key.ts";

const pollMs = 50;
/** How long the end of an import waits for the deletion of its staging keys. */
const discardMs = 5_000;

/** The destination of an import: a kvorum cluster or, for a rollback, Redis or Valkey. */
export class DestinationKeys extends ClusterKeys {
  readonly stagingKeys: StagingKeys = new StagingKeys();
  readonly #target: Target;
  #redis: RedisDestination | undefined;
  #pendingCalls = 0;

  constructor(target: Target) {
    super(target);
    this.#target = target;
  }

  /** Detects the server type. Until then, the destination is treated as kvorum. */
  async connect(): Promise<void> {
    const info = String(await this.call(0, ["INFO", "server"]));
    if (!info.includes("redis_version:") || isKvorumIn(info)) return;
    this.name = "the destination";
    await super.close();
    this.#redis = await RedisDestination.open(this.seeds, this.#target);
  }

  /** Connects to the current `primaries` of Redis. Waits for all pending writes, which could overwrite later ones. */
  async reconnect(primaries: readonly string[]): Promise<void> {
    while (this.#pendingCalls > 0) await sleep(systemClock, pollMs);
    if (this.#redis === undefined) return;
    this.#redis.nodes.close("reconnecting");
    const seeds = this.#redis.isCluster ? this.seeds : [];
    this.#redis = await RedisDestination.open([...primaries, ...seeds], this.#target);
  }

  /** Rejects the commands that wait for a former primary of Redis. */
  disconnect(address: string, reason: string): void {
    this.#redis?.nodes.disconnect(address, reason);
  }

  get login(): Login {
    return this.#target;
  }

  /** The primaries of Redis or Valkey. None for kvorum, whose client finds the leader itself. */
  get primaries(): readonly string[] {
    return this.#redis?.nodes.owners.nodes ?? [];
  }

  /** The addresses from the command line. */
  get seeds(): readonly string[] {
    return this.#target.addresses.map(formatAddress);
  }

  get isKvorum(): boolean {
    return this.#redis === undefined;
  }

  /** The format in which Redis or Valkey accepts values; undefined for kvorum, which accepts all. */
  get rdbVersion(): RdbVersion | undefined {
    return this.#redis?.rdbVersion;
  }

  /** Returns the replication IDs. Those of Redis change with a restart or failover, which may lose writes. */
  async replicationIds(): Promise<string[]> {
    const words = ["INFO", "replication"];
    const infos = this.isKvorum ? [await this.ask(0, words)] : await this.callShards(words);
    return infos.flatMap((info) => replicationIdIn(String(info)) ?? []).sort();
  }

  /** Whether a client has this name. Asks each member of one shard, unless it is unavailable or refuses. */
  async hasClient(name: string): Promise<boolean> {
    const words = ["CLIENT", "LIST"];
    const status = this.isKvorum ? await clusterStatus(this.#target).catch(() => undefined) : undefined;
    const lists = [await this.call(0, words)];
    for (const { address, report } of status?.members ?? []) {
      if (report === undefined) continue;
      const member = new RedisNodes(address, this.#target);
      lists.push(await member.askOrThrow(0, words).catch(() => null));
      member.close("the clients are listed");
    }
    return lists.join().includes(` name=${name} `);
  }

  override async call(db: number, words: readonly RequestArgument[]): Promise<Reply> {
    this.#pendingCalls++;
    try {
      return await (this.#redis?.call(db, words) ?? super.call(db, words));
    } finally {
      this.#pendingCalls--;
    }
  }

  override callShards(words: readonly RequestArgument[]): Promise<Reply[]> {
    return this.#redis?.nodes.askAll(0, words) ?? super.callShards(words);
  }

  override keys(db: number): AsyncGenerator<readonly Buffer[], void, undefined> {
    return this.#redis?.nodes.keys(db) ?? super.keys(db);
  }

  /** For Redis, `size` and `call` handle a database that it lacks. */
  override async databaseCount(): Promise<number> {
    return this.isKvorum ? super.databaseCount() : limits.databasesMax;
  }

  override size(db: number): Promise<number> {
    return this.#redis?.size(db) ?? super.size(db);
  }

  /** Deletes the staging keys of unfinished values. Destroys the connections if the destination does not answer. */
  async discardStagingKeys(): Promise<void> {
    const timer = systemClock.after(discardMs, () => this.destroy("the import is over"));
    await this.stagingKeys.close();
    timer.cancel();
  }

  override close(): Promise<void> {
    this.#redis?.nodes.close("the import is over");
    return super.close();
  }

  override destroy(reason: string): void {
    this.#redis?.nodes.close(reason);
    super.destroy(reason);
  }
}
