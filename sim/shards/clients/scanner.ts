import type { Connection } from "./connection.ts";
import { RedisClient } from "./redis-client.ts";
import { permanentKeys } from "./workload.ts";

const pattern = "permanent*";

/**
 * Lists the permanent keys through nodes that forward. No split may hide one from KEYS or from a complete SCAN,
 * and KEYS must not return both copies of a moved key.
 */
export class Scanner extends RedisClient {
  protected async work(): Promise<void> {
    await this.pause(this.random.below(200));
    await this.connected("", (connection) =>
      this.random.chance(0.5) ? this.#keys(connection) : this.#scan(connection),
    );
  }

  async #keys(connection: Connection): Promise<void> {
    const keys = await this.call(connection, "", ["KEYS", pattern]);
    if (Array.isArray(keys)) this.#check("KEYS", connection, keys);
  }

  async #scan(connection: Connection): Promise<void> {
    const keys = new Set<string>();
    let cursor = "0";
    do {
      const reply = await this.call(connection, "", ["SCAN", cursor, "MATCH", pattern, "COUNT", "25"]);
      if (!Array.isArray(reply)) return;
      cursor = reply[0];
      for (const key of reply[1]) keys.add(key);
      await this.pause(this.random.below(60));
    } while (cursor !== "0");
    this.#check("SCAN", connection, [...keys]);
  }

  #check(command: string, { address }: Connection, keys: readonly string[]): void {
    const distinct = new Set(keys).size;
    if (keys.length === permanentKeys.length && distinct === keys.length) return;
    const { world, failed } = this.parts;
    failed(
      `At ${world.scheduler.nowMs.toFixed(0)} ms, ${command} at ${address} has returned ${keys.length} keys (${distinct} distinct) of ${permanentKeys.length}.`,
    );
  }
}
