import type { Connection } from "./connection.ts";
import { RedisClient } from "./redis-client.ts";
import { permanentKeys, queueKeys, workloadKeys } from "./workload.ts";

/** Writes the permanent keys before the first split, and reads all other keys at the end of the run. */
export class Auditor extends RedisClient {
  readonly #unread: string[] = [...workloadKeys, ...queueKeys];
  /** The elements that are left in the queues. */
  readonly #elements: string[] = [];

  /** Resolves when all permanent keys are stored. */
  async fill(): Promise<void> {
    for (let keys = permanentKeys; keys.length > 0; await this.pause(20)) {
      const replies = await this.connected(keys[0]!, (connection) =>
        Promise.all(keys.map((key) => this.call(connection, key, ["SET", key, "1"]))),
      );
      keys = keys.filter((_, at) => replies?.[at] !== "OK");
    }
  }

  protected async work(): Promise<void> {
    const key = this.#unread[0]!;
    const isRead = await this.connected(key, (connection) => this.#read(connection, key));
    if (isRead) this.#unread.shift();
    if (this.#unread.length > 0) return;
    this.parts.elements.judge(this.#elements, []);
    this.leave();
  }

  async #read(connection: Connection, key: string): Promise<boolean> {
    if (!queueKeys.includes(key))
      return (await this.perform(connection, { type: "get", key })).outcome === "known";
    const elements = await this.call(connection, key, ["LRANGE", key, "0", "-1"]);
    if (Array.isArray(elements)) this.#elements.push(...elements);
    return Array.isArray(elements);
  }
}
