import type { StoredSetting } from "../../engine/state/stored-settings.ts";
import type { Clock } from "../../platform/clock.ts";
import { ReplyError } from "../../protocol/reply.ts";
import { call } from "../../replica/caller.ts";
import type { Replica } from "../../replica/contract.ts";
import type { SettingTexts } from "./legacy-bridge.ts";

const retryMs = 1_000;

/**
 * Writes settings to the log as name-value records ("rows"), and keeps each row pending until it is applied.
 * It bypasses admission control, so that settings can change while memory is full or writes are paused.
 */
export class SettingsWriter {
  readonly #replica: Replica;
  readonly #clock: Clock;
  readonly #pending = new Map<string, StoredSetting>();
  #inFlight = 0;
  /** The monotonic time before which failed writes are not retried. */
  #retryAtMs = Number.NEGATIVE_INFINITY;

  constructor(replica: Replica, clock: Clock) {
    this.#replica = replica;
    this.#clock = clock;
  }

  /** Whether a write is likely to succeed now: all members support KVORUM SETTINGS, and there is a leader. */
  get canWrite(): boolean {
    const { store, unavailability, leads, status } = this.#replica;
    return (
      store.settings.isSupported &&
      unavailability?.everything === undefined &&
      (leads || status?.leaderId !== undefined)
    );
  }

  isPending(name: string): boolean {
    return this.#pending.has(name);
  }

  /** Returns the time of the latest stored or pending change of a row, or -1 if there is none. */
  changedAtMs(name: string): number {
    const stored = this.#replica.store.settings.get(name);
    return Math.max(stored?.changedAtMs ?? -1, this.#pending.get(name)?.changedAtMs ?? -1);
  }

  /** Writes rows now, replacing whatever is stored. If that fails, they are retried as deferred rows. Never rejects. */
  write(values: SettingTexts, changedAtMs: number): Promise<void> {
    this.defer(values, changedAtMs);
    return this.#send("ALWAYS", Object.keys(values), changedAtMs);
  }

  /** Queues rows for `flush`. A deferred row does not replace a stored row that was changed at the same time or later. */
  defer(values: SettingTexts, changedAtMs: number): void {
    for (const [name, value] of Object.entries(values)) this.#pending.set(name, { value, changedAtMs });
  }

  /** Writes the pending rows, unless a write is in flight or has just failed. */
  flush(): void {
    if (this.#inFlight > 0 || !this.canWrite || this.#clock.monotonicMs() < this.#retryAtMs) return;
    const rows = [...this.#pending];
    for (const timeMs of new Set(rows.map(([, row]) => row.changedAtMs))) {
      const names = rows.filter(([, row]) => row.changedAtMs === timeMs).map(([name]) => name);
      void this.#send("IFNEWER", names, timeMs);
    }
  }

  async #send(mode: "ALWAYS" | "IFNEWER", names: readonly string[], changedAtMs: number): Promise<void> {
    const rows = names.map((name) => [name, this.#pending.get(name)!] as const);
    const pairs = rows.flatMap(([name, { value }]) => [name, value]);
    this.#inFlight++;
    const reply = await call(this.#replica, ["KVORUM", "SETTINGS", mode, changedAtMs, ...pairs]);
    this.#inFlight--;
    if (reply instanceof ReplyError) this.#retryAtMs = this.#clock.monotonicMs() + retryMs;
    else for (const [name, row] of rows) if (this.#pending.get(name) === row) this.#pending.delete(name);
  }
}
