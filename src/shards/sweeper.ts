import { sleep } from "../platform/clock.ts";
import type { ShardParts } from "./parts.ts";

/**
 * After each log entry, the sweeper waits this many times as long as the entry took. The followers apply it
 * later than the leader, and would otherwise fall behind and delay their clients.
 */
const restFactor = 3;
/**
 * An entry gets more SWEEP commands, up to this number, while it takes less than twice as long as the fastest one.
 * With a single command, the commit latency would determine the pace.
 */
const commandsMax = 8;
/** The first entry waits until the new shard serves its slots, since both often share a machine. */
const delayMs = 300;

/** Deletes the copies of keys that belong to the other shard of a split, while this member leads. */
export class Sweeper {
  readonly #parts: ShardParts;
  #isRunning = false;

  constructor(parts: ShardParts) {
    this.#parts = parts;
  }

  tick(): void {
    const { own } = this.#parts;
    if (own.state.ownership.sweepAt === undefined || !own.leads || !own.isCurrent || this.#isRunning) return;
    this.#isRunning = true;
    const finish = (): void => {
      this.#isRunning = false;
    };
    // The next tick continues after a failure.
    this.#sweep().then(finish, finish);
  }

  async #sweep(): Promise<void> {
    const { own, server } = this.#parts;
    await sleep(server.clock, delayMs);
    for (let commands = 1, fastestMs = Number.POSITIVE_INFINITY; own.leads;) {
      const startMs = server.clock.monotonicMs();
      const hasMore = await Promise.all(Array.from({ length: commands }, () => own.change("SWEEP")));
      if (hasMore.includes(false)) return;
      const elapsedMs = server.clock.monotonicMs() - startMs;
      fastestMs = Math.min(fastestMs, elapsedMs);
      commands = elapsedMs < 2 * fastestMs ? Math.min(commands + 1, commandsMax) : Math.max(commands - 1, 1);
      await sleep(server.clock, Math.ceil(restFactor * elapsedMs));
    }
  }
}
