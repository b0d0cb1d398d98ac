import { pairs } from "../../../src/client/api/collection.ts";
import { KvClientError } from "../../../src/client/errors.ts";
import type { Reply } from "../../../src/protocol/reply.ts";
import type { DeliveryChecker } from "../../checkers/applications/deliveries.ts";
import type { ProgramParts } from "../programs/program.ts";
import { Application } from "./application.ts";

export const streamKey = "events";
export const groupName = "workers";

/**
 * Adds entries to a stream, and processes those that its group delivers or that other consumers left pending.
 */
export class Consumer extends Application {
  readonly #deliveries: DeliveryChecker;
  #added = 0;

  constructor(parts: ProgramParts, deliveries: DeliveryChecker) {
    super(parts);
    this.#deliveries = deliveries;
  }

  protected async work(): Promise<void> {
    const { random } = this;
    if (random.chance(0.4)) await this.#add();
    else
      try {
        await (random.chance(0.2) ? this.#claim() : this.#receive());
      } catch (error) {
        if (!(error instanceof KvClientError) || error.code !== "NOGROUP") throw error;
        await this.write("XGROUP", "CREATE", streamKey, groupName, "0", "MKSTREAM");
      }
    await this.pause(random.below(300));
  }

  async #add(): Promise<void> {
    const value = `${this.name}.${++this.#added}`;
    await this.write("XADD", streamKey, "*", "value", value);
    this.#deliveries.added(value);
  }

  async #receive(): Promise<void> {
    const { random } = this;
    const waitMs = random.pick([100, 500, 2_000]);
    const head = ["XREADGROUP", "GROUP", groupName, this.name, "COUNT", random.pick([1, 5])];
    const words = [...head, "BLOCK", waitMs, "STREAMS", streamKey, ">"];
    const startMs = this.nowMs;
    const reply = random.chance(0.5)
      ? await this.calls.ask(words, waitMs)
      : await this.calls.once(words, waitMs);
    if (reply !== null) await this.#take(pairs(reply)[0]![1]!, startMs, undefined);
  }

  /** Claims entries that another consumer has not acknowledged in time. */
  async #claim(): Promise<void> {
    const idleMs = this.random.pick([500, 3_000]);
    const startMs = this.nowMs;
    const words = ["XAUTOCLAIM", streamKey, groupName, this.name, idleMs, "0-0", "COUNT", 5];
    const [, entries] = (await this.write(...words)) as [Reply, Reply];
    await this.#take(entries, startMs, idleMs);
  }

  async #take(entries: Reply, startMs: number, idleMs: number | undefined): Promise<void> {
    const { name, nowMs: endMs } = this;
    const all = (entries as readonly [id: string, fields: readonly string[]][]).map(
      ([id, [, value]]) => [id, value!] as const,
    );
    for (const [, value] of all) this.#deliveries.delivered(value, { who: name, startMs, endMs, idleMs });
    for (const [id, value] of all) {
      // Sometimes the consumer dies before it acknowledges.
      if (this.random.chance(0.2)) return;
      this.#deliveries.finishes(value);
      const done = await this.write("XACK", streamKey, groupName, id);
      if (done === 1) this.#deliveries.done(value, name, this.nowMs);
    }
  }
}
