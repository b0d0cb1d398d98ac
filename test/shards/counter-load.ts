import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { inspect } from "node:util";
import type { Address } from "../../src/base/address.ts";
import type { Reply } from "../../src/protocol/reply.ts";
import { RawClient } from "../support/server/raw-client.ts";
import { until } from "../support/until.ts";

const counters = 8;
/** The time in which every counter must make progress. It allows for restarts on a busy machine. */
const progressMsMax = 120_000;

/** Increments counters in all parts of the slot range, and checks that no increment is lost or applied twice. */
export class CounterLoad {
  readonly #addresses: readonly Address[];
  readonly #workers: Promise<void>[];
  /** The acknowledged increments of each counter. */
  readonly #acknowledged: number[] = Array(counters).fill(0);
  readonly #violations: string[] = [];
  /** The current connection of each counter, and its last reply or error. */
  readonly #clients: (RawClient | undefined)[] = [];
  readonly #lastReplies: unknown[] = [];
  #isRunning = true;

  /** `addresses` are tried in turn. The client knows nothing of shards. */
  constructor(addresses: readonly Address[]) {
    this.#addresses = addresses;
    this.#workers = this.#acknowledged.map((_, counter) => this.#run(counter));
  }

  /** Waits until every counter has been incremented again, then checks all replies so far. */
  async check(): Promise<void> {
    const before = [...this.#acknowledged];
    const stalled = (): number =>
      this.#acknowledged.findIndex((count, counter) => count <= before[counter]! + 1);
    await until(() => stalled() < 0, 20, progressMsMax).catch(() =>
      assert.fail(`counter ${stalled()} has stalled after ${inspect(this.#lastReplies[stalled()])}`),
    );
    assert.deepEqual(this.#violations, []);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isRunning = false;
    for (const client of this.#clients) client?.socket.destroy();
    await Promise.all(this.#workers);
  }

  async #run(counter: number): Promise<void> {
    const key = `counter:${counter * 7919}`;
    // The last value that was returned, and the increments since then whose outcome is unknown.
    let [last, unknown] = [0, 0];
    for (let attempt = counter; this.#isRunning; attempt++, await sleep(20)) {
      const { host, port } = this.#addresses[attempt % this.#addresses.length]!;
      using client = await RawClient.connect(port, host).catch(() => undefined);
      this.#clients[counter] = client;
      for (; client !== undefined && this.#isRunning; await sleep(20)) {
        const reply: Reply = await client.call("INCR", key).catch(String);
        this.#lastReplies[counter] = reply;
        if (typeof reply !== "number") {
          unknown++;
          break;
        }
        if (reply <= last || reply > last + unknown + 1)
          this.#violations.push(`${key}: ${reply} after ${last}`);
        // An increment with an unknown outcome may still be applied later.
        unknown = Math.max(0, unknown - (reply - last - 1));
        last = reply;
        this.#acknowledged[counter]!++;
      }
    }
  }
}
