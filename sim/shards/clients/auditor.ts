import { RedisClient } from "./redis-client.ts";
import { permanentKeys, workloadKeys } from "./workload.ts";

/** Writes the permanent keys before the first split, and reads all other keys at the end of the run. */
export class Auditor extends RedisClient {
  readonly #unread: string[] = [...workloadKeys];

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
    const read = await this.connected(key, (connection) => this.perform(connection, { type: "get", key }));
    if (read?.outcome === "known") this.#unread.shift();
    if (this.#unread.length === 0) this.leave();
  }
}
