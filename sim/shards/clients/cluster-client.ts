import { ReplyError } from "../../../src/protocol/reply.ts";
import type { NodeView } from "../node.ts";
import { RedisClient } from "./redis-client.ts";

/** Enough to visit a follower and the leader of four shards. Most client libraries fail a command after 16. */
const redirectsMax = 8;
/** The handover of a merge takes a few milliseconds, so commands are sent at this interval, up to this number. */
const handover = { intervalMs: 1, commandsMax: 100 };

/**
 * Follows MOVED immediately, as Redis Cluster clients do, and checks that the redirects end. Each command starts at
 * a random member, as if the slot map were outdated.
 */
export class ClusterClient extends RedisClient {
  /** The number of commands that may still be aimed at the current handover. */
  #aimedLeft: number = handover.commandsMax;

  protected async work(): Promise<void> {
    const { nodes } = this.parts;
    const importers = (): NodeView[] => nodes.filter(({ ownership }) => ownership?.importing);
    if (importers().length === 0) this.#aimedLeft = handover.commandsMax;
    void this.#follow();
    while (this.#aimedLeft > 0 && importers().length > 0) {
      await this.pause(handover.intervalMs);
      if (!importers().some(({ ownership }) => ownership?.importing?.status === "ready")) continue;
      this.#aimedLeft--;
      void this.#follow();
    }
  }

  async #follow(): Promise<void> {
    const key = `${this.parts.workload.pickTag(this.random)}absent`;
    const words = this.random.pick([`GET ${key}`, `DEL ${key}`, `SPUBLISH ${key} message`]).split(" ");
    const path = [this.pickClusterAddress()];
    while (path.length <= redirectsMax + 1) {
      // With a connection of its own, a command that a member holds delays no other.
      const connection = this.dial(path.at(-1)!);
      const reply = await this.use(connection, () => connection.send(words));
      connection.close();
      if (!(reply instanceof ReplyError && reply.code === "MOVED")) return;
      path.push(reply.message.split(" ")[2]!);
    }
    this.parts.failed(
      `${words.join(" ")} was redirected more than ${redirectsMax} times: ${path.join(", ")}`,
    );
  }
}
