import { ReplyError } from "../../../src/protocol/reply.ts";
import { RedisClient } from "./redis-client.ts";

/** Enough to visit a follower and the leader of four shards. Most client libraries fail a command after 16. */
const redirectsMax = 8;
/** The time after which the client sends its next command, although a member still holds the previous one. */
const patienceMs = 50;

/**
 * Follows MOVED immediately, as Redis Cluster clients do, and checks that the redirects end. Each command starts at
 * a random member, as if the slot map were outdated.
 */
export class ClusterClient extends RedisClient {
  protected async work(): Promise<void> {
    const key = `${this.parts.workload.pickTag(this.random)}absent`;
    const words = this.random.pick([
      ["GET", key],
      ["DEL", key],
      ["SPUBLISH", key, "message"],
    ]);
    await Promise.race([this.#follow(words), this.pause(patienceMs)]);
  }

  async #follow(words: readonly string[]): Promise<void> {
    const path = [this.pickClusterAddress()];
    while (path.length <= redirectsMax + 1) {
      const connection = this.connectionTo(path.at(-1)!);
      const reply = await this.use(connection, () => connection.send(words));
      if (!(reply instanceof ReplyError && reply.code === "MOVED")) return;
      path.push(reply.message.split(" ")[2]!);
    }
    this.parts.failed(
      `${words.join(" ")} was redirected more than ${redirectsMax} times: ${path.join(", ")}`,
    );
  }
}
