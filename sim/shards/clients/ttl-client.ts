import { RedisClient } from "./redis-client.ts";

/** How far a shard's time may be from simulated time, if the clocks differ by a few milliseconds. */
const toleranceMs = 100;
const keysMax = 12;

/** Follows keys with TTLs while their slots move. None may expire early, lose its TTL, or stay forever. */
export class TtlClient extends RedisClient {
  /** The earliest time at which each key may expire, and its TTL. */
  readonly #keys = new Map<string, { readonly dueMs: number; readonly ttlMs: number }>();
  #written = 0;
  #isFinishing = false;

  /** Stops writing, and leaves once all keys have expired. */
  override leave(): void {
    this.#isFinishing = true;
  }

  protected async work(): Promise<void> {
    if (!this.#isFinishing && this.#keys.size < keysMax) await this.#write();
    if (this.#keys.size > 0) await this.#check(this.random.pick([...this.#keys.keys()]));
    else if (this.#isFinishing) super.leave();
  }

  async #write(): Promise<void> {
    const key = `${this.name}.${this.#written++}`;
    const ttlMs = this.random.pick([300, 1_000, 3_000]);
    const dueMs = this.process.scheduler.nowMs + ttlMs;
    const reply = await this.connected(key, (connection) =>
      this.call(connection, key, ["SET", key, "1", "PX", String(ttlMs)]),
    );
    if (reply === "OK") this.#keys.set(key, { dueMs, ttlMs });
  }

  async #check(key: string): Promise<void> {
    const { dueMs, ttlMs } = this.#keys.get(key)!;
    const reply = await this.connected(key, (connection) => this.call(connection, key, ["PTTL", key]));
    if (typeof reply !== "number") return;
    const restMs = Math.round(dueMs - this.process.scheduler.nowMs);
    if (reply === -1 || reply > ttlMs + toleranceMs || reply < restMs - toleranceMs)
      this.parts.failed(`PTTL ${key} is ${reply} when ${restMs} of its ${ttlMs} ms remain.`);
    if (reply < 0) this.#keys.delete(key);
  }
}
