import { ReplyError } from "../../../src/protocol/reply.ts";
import type { ClientParts } from "./client.ts";
import type { Connection } from "./connection.ts";
import { RedisClient } from "./redis-client.ts";

/**
 * Checks invariant 40 while keys move: EXEC does not execute after a failed WATCH, or after another connection has
 * changed the watched key. A redirected WATCH aborts no later transaction. Each round has a new key, which the late writes of earlier rounds cannot change.
 */
export class WatchClient extends RedisClient {
  readonly #forwards: boolean;
  #keyCount = 0;

  /** `forwards` says whether the nodes forward commands between shards. */
  constructor(name: string, forwards: boolean, parts: ClientParts) {
    super(name, parts);
    this.#forwards = forwards;
  }

  protected async work(): Promise<void> {
    const key = this.#newKey();
    await this.connected(key, (connection) => this.#round(connection, key));
  }

  async #round(connection: Connection, key: string): Promise<void> {
    const { random } = this;
    if (random.chance(0.4)) await this.call(connection, key, ["SET", key, "1"]);
    const watched = await this.call(connection, key, ["WATCH", key]);
    await this.pause(random.pick([0, 0, 20, 200]));
    let change = random.chance(0.6) && (await this.#write(["SET", key, "2"])) ? "was set" : "";
    if (change !== "" && random.chance(0.5) && (await this.#write(["DEL", key])))
      change = "was set and deleted";
    await this.pause(random.pick([0, 0, 20, 200]));
    // The transaction may belong to another shard, or to none.
    const command = random.pick([["DEL", key], ["GET", key], ["DEL", this.#newKey()], ["PING"]]);
    const [begun, , result] = await connection.pipeline([["MULTI"], command, ["EXEC"]]);
    if (begun !== "OK") connection.close();
    const error = watched instanceof ReplyError ? watched : undefined;
    if (error?.code === "MOVED" && (result === null || /WATCH has failed/.test(String(result))))
      this.parts.failed(
        `${connection.address} has aborted a transaction because of a redirected WATCH ${key}.`,
      );
    // A cluster client repeats WATCH at another member after a redirect or an outage.
    if (error !== undefined && !this.#forwards) return;
    const cause = error === undefined ? change : `got ${error.message}`;
    if (Array.isArray(result) && cause !== "")
      this.parts.failed(
        `${connection.address} has executed ${command.join(" ")} in EXEC, although the watched ${key} ${cause}.`,
      );
  }

  /** Sends a write to a random node. Returns whether it was acknowledged. */
  async #write(words: readonly string[]): Promise<boolean> {
    const writer = this.dial(this.pickNode().client);
    const reply = await this.use(writer, () => writer.send(words));
    writer.close();
    return reply !== undefined && !(reply instanceof ReplyError);
  }

  #newKey(): string {
    return `${this.parts.workload.pickTag(this.random)}${this.name}.${this.#keyCount++}`;
  }
}
