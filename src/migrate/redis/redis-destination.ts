import { KvorumError } from "../../base/errors.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { type RdbVersion, redis7Version, redis8Version, valkeyVersion } from "../../rdb/version.ts";
import { isMissingDatabase } from "../databases.ts";
import { valid } from "../pages.ts";
import { databasesIn, infoField } from "./info.ts";
import { type Login, RedisNodes } from "./redis-nodes.ts";

/** The commands that each primary of a Redis Cluster must execute itself. */
const perNodeCommands = /^(?:FUNCTION (?:LOAD|DELETE)|ACL (?:SET|DEL)USER)$/;

/** A Redis or Valkey that an import writes to, standalone or as a cluster. */
export class RedisDestination {
  readonly nodes: RedisNodes;
  /** The newest format that the server's RESTORE accepts and kvorum can write. */
  readonly rdbVersion: RdbVersion;
  readonly isCluster: boolean;

  private constructor(nodes: RedisNodes, info: string) {
    this.nodes = nodes;
    this.rdbVersion = rdbVersionOf(info);
    this.isCluster = infoField(info, "cluster_enabled") === "1";
  }

  /** Connects to the first server that answers. */
  static async open(addresses: readonly string[], login: Login): Promise<RedisDestination> {
    let failure: unknown;
    for (const address of addresses) {
      const nodes = new RedisNodes(address, login);
      try {
        const destination = new RedisDestination(nodes, String(await nodes.askOrThrow(0, ["INFO"])));
        if (destination.isCluster) await nodes.discover(0);
        return destination;
      } catch (error) {
        nodes.close("the server is unavailable");
        failure ??= error;
      }
    }
    throw failure;
  }

  async call(db: number, words: readonly RequestArgument[]): Promise<Reply> {
    if (typeof words[1] === "string" && perNodeCommands.test(`${words[0]} ${words[1]}`)) {
      const replies = await this.nodes.askAll(0, words);
      return replies.find((reply) => reply instanceof ReplyError) ?? replies[0]!;
    }
    try {
      return await this.nodes.link(db).ask(words);
    } catch (error) {
      if (!isMissingDatabase(error)) throw error;
      throw new KvorumError(
        "ERR",
        `the source has keys in database ${db}, which the destination lacks: to copy only database 0, add /0 to the source URL`,
      );
    }
  }

  /** Returns the key count of a database, which is 0 if the server does not have it. */
  async size(db: number): Promise<number> {
    const infos = await this.nodes.askAll(0, ["INFO", "keyspace"]);
    return databasesIn(infos.map(valid).map(String)).get(db) ?? 0;
  }
}

function rdbVersionOf(info: string): RdbVersion {
  const isAtLeast = (server: string, release: string): boolean =>
    (infoField(info, `${server}_version`) ?? "").localeCompare(release, "en", { numeric: true }) >= 0;
  if (isAtLeast("valkey", "9.0")) return valkeyVersion;
  if (isAtLeast("redis", "8.8")) return redis8Version;
  if (isAtLeast("redis", "7.4")) return redis7Version;
  return isAtLeast("redis", "7.2") ? 11 : 10;
}
