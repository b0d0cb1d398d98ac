import { RedisClient } from "./redis-client.ts";

/** Adds its argument in two writes, so that a script which is applied in part shows in the counter. */
const increment = "redis.call('INCRBY', KEYS[1], ARGV[1] - 1) return redis.call('INCR', KEYS[1])";

/** Increments the counters of the history with a script. */
export class ScriptClient extends RedisClient {
  #calls = 0;

  protected async work(): Promise<void> {
    const action = this.parts.workload.increment(this.random);
    const { key, argument } = action;
    await this.connected(key, (connection) => {
      const reply = this.call(connection, key, ["EVAL", increment, "1", key, String(argument)]);
      return this.record(
        action,
        { process: `${this.name}.${this.#calls++}`, node: connection.address },
        reply,
      );
    });
  }
}
