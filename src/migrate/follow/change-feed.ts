import { KvorumError } from "../../base/errors.ts";
import type { Connection } from "../../client/connection/connection.ts";
import { systemClock } from "../../platform/clock.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import { isStagingName } from "../../protocol/staging-name.ts";
import { visible } from "../../remote/escape.ts";
import { silenceMs } from "../cluster-keys.ts";
import { primaryIn } from "../redis/info.ts";
import { refusalOf } from "../redis/redis-nodes.ts";
import type { RedisSource } from "../redis/redis-source.ts";
import { ResyncError } from "./contract.ts";
import { nameOf } from "./key-names.ts";
import { PendingKeys } from "./pending-keys.ts";
import { SourceStats } from "./source-stats.ts";

/** The name of the tracking connections in CLIENT LIST. */
export const feedName = "kvorum-import-follow";

/**
 * Collects the names of changed keys with CLIENT TRACKING, on one connection per shard of the source. These
 * connections never wait for the destination, so invalidations do not accumulate in the source's memory.
 */
export class ChangeFeed {
  readonly pending: PendingKeys = new PendingKeys(systemClock);
  /** Set once a change may have been missed. The source is then closed, which aborts all reads. */
  failure: ResyncError | undefined;
  /** The result of the last `poll`. */
  stats: SourceStats | undefined;
  onChange: ((name: string) => void) | undefined;
  readonly #source: RedisSource;
  readonly #connections: Connection[] = [];
  #slots = "";

  constructor(source: RedisSource) {
    this.#source = source;
  }

  async start(): Promise<void> {
    const { primaries, slots } = await this.#source.topology();
    this.#slots = slots;
    for (const address of primaries) this.#connections.push(await this.#track(address));
  }

  /** Resolves when the invalidations of all writes that were acknowledged before the call have arrived. */
  async sync(): Promise<void> {
    // The read makes a kvorum follower catch up. Redis broadcasts at the end of an event loop iteration,
    // possibly after that reply, so a second round trip is needed.
    await this.#askAll(["DBSIZE"]);
    await this.#askAll(["PING"]);
  }

  /** Reads the statistics of all nodes. Rejects if they show a change that has no invalidation. */
  async poll(): Promise<SourceStats> {
    const { isKvorum } = this.#source;
    const infos = await this.#askAll(isKvorum ? ["INFO"] : ["INFO", "all"]);
    const stats = new SourceStats(infos);
    const earlier = this.stats ?? stats;
    this.stats = stats;
    // kvorum sends an invalidation for every change, at every member.
    if (isKvorum) return stats;
    for (const [address, info] of infos) checkRedisNode(address, info);
    if (stats.commands < earlier.commands) throw new ResyncError("the statistics of the source were reset");
    if (stats.swaps !== earlier.swaps) throw new ResyncError("the source executed SWAPDB");
    return stats;
  }

  /** Rejects if keys may have moved to a node that is not tracked. */
  async checkSlots(): Promise<void> {
    if ((await this.#source.topology()).slots !== this.#slots)
      throw new ResyncError("slots of the source have moved");
  }

  async #track(address: string): Promise<Connection> {
    const connection = await this.#source.nodes.connect(address, {
      name: feedName,
      ...(this.#source.isKvorum && { setup: [["CONSISTENCY", "READ", "linearizable"]], silenceMs }),
      onPush: (message) => this.#receive(message),
      onClosed: () => this.fail(`the connection to ${address} was lost`),
    });
    if (connection.protocol !== 3) throw cannotFollow(address, "RESP3");
    const reply = await connection.call(["CLIENT", "TRACKING", "ON", "BCAST"]);
    if (reply instanceof ReplyError)
      throw cannotFollow(address, `CLIENT TRACKING (${visible(reply.message)})`);
    return connection;
  }

  #receive([kind, keys]: readonly Reply[]): void {
    if (String(kind) !== "invalidate") return;
    if (keys === null) this.fail("the source invalidated all keys, as after FLUSHDB or an election");
    for (const key of (keys ?? []) as readonly Buffer[]) {
      const name = nameOf(key);
      if (!isStagingName(key, 0, key.length)) this.pending.add(name);
      this.onChange?.(name);
    }
    if (this.pending.usage > 1) this.fail("keys change faster than they can be copied");
  }

  /** Ends the session that uses this feed. */
  fail(reason: string): void {
    if (this.failure !== undefined) return;
    this.failure = new ResyncError(reason);
    this.#source.close(reason);
  }

  async #askAll(words: readonly string[]): Promise<Map<string, string>> {
    const ask = async (connection: Connection): Promise<[string, string]> => {
      const reply = await connection.call(words);
      if (reply instanceof ReplyError) throw refusalOf(connection.address, words, reply);
      return [connection.address, String(reply)];
    };
    return new Map(await Promise.all(this.#connections.map(ask)));
  }
}

function checkRedisNode(address: string, info: string): void {
  if (!info.includes("# Commandstats")) throw cannotFollow(address, "INFO commandstats");
  const primary = primaryIn(info);
  if (primary !== undefined) throw new ResyncError(`${address} is a replica of ${visible(primary)}`);
}

function cannotFollow(address: string, feature: string): KvorumError {
  return new KvorumError(
    "ERR",
    `--follow needs ${feature}, which ${address} does not provide: import without --follow, stop the application's writes, then import again with --delete`,
  );
}
