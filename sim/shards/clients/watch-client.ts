import { ReplyError } from "../../../src/protocol/reply.ts";
import type { Connection } from "./connection.ts";
import { RedisClient } from "./redis-client.ts";

/** Ways to change a key, with `K` in its place. The last leaves a missing key missing. */
const changes = [["SET K 1"], ["APPEND K 1"], ["SET K 1", "DEL K"]];

/**
 * Checks invariant 40 while keys move: EXEC does not execute after a failed WATCH, or after another connection has
 * changed the watched key.
 */
export class WatchClient extends RedisClient {
  protected async work(): Promise<void> {
    const key = this.#pickKey();
    await this.connected(key, (connection) => this.#round(connection, key));
  }

  async #round(connection: Connection, key: string): Promise<void> {
    const { random } = this;
    const watched = await this.call(connection, key, ["WATCH", key]);
    await this.pause(random.pick([0, 0, 20, 200]));
    const isChanged = random.chance(0.5) && (await this.#change(key));
    await this.pause(random.pick([0, 0, 20, 200]));
    // The transaction may belong to another shard, or to none.
    const command = random.pick([["DEL", key], ["GET", key], ["DEL", this.#pickKey()], ["PING"]]);
    const [begun, , result] = await connection.pipeline([["MULTI"], command, ["EXEC"]]);
    if (begun !== "OK") connection.close();
    if (!Array.isArray(result) || (watched === "OK" && !isChanged)) return;
    const cause =
      watched instanceof ReplyError ? `WATCH ${key} got ${watched.message}` : `${key} has changed`;
    this.parts.failed(
      `${connection.address} has executed EXEC with ${command.join(" ")}, although ${cause}.`,
    );
  }

  /** Changes a key at a random node. Returns whether that was acknowledged. */
  async #change(key: string): Promise<boolean> {
    const writer = this.dial(this.pickNode().client);
    const commands = this.random.pick(changes).map((line) => line.replace("K", key).split(" "));
    const [reply] = (await this.use(writer, () => writer.pipeline(commands))) ?? [];
    writer.close();
    return reply !== undefined && !(reply instanceof ReplyError);
  }

  #pickKey(): string {
    return `${this.parts.workload.pickTag(this.random)}${this.name}`;
  }
}
