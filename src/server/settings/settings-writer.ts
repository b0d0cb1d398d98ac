import type { StoredSetting } from "../../engine/state/stored-settings.ts";
import type { Clock } from "../../platform/clock.ts";
import { poll } from "../../platform/retry.ts";
import { ReplyError } from "../../protocol/reply.ts";
import { call } from "../../replica/caller.ts";
import type { Replica } from "../../replica/contract.ts";

/** Values of cluster settings as text, by setting name. */
export type SettingTexts = Readonly<Record<string, string>>;

const retryMs = 1_000;
const loadingPollMs = 20;

type Row = readonly [name: string, setting: StoredSetting];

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

  /** Whether a write is likely to succeed now: the engine version has KVORUM SETTINGS, and there is a leader. */
  get #canWrite(): boolean {
    const { store, availability } = this.#replica;
    return store.settings.isSupported && availability.receivesChanges;
  }

  isPending(name: string): boolean {
    return this.#pending.has(name);
  }

  /** Returns the time of the latest stored or pending change of a row, or -1 if there is none. */
  changedAtMs(name: string): number {
    const stored = this.#replica.store.settings.get(name);
    return Math.max(stored?.changedAtMs ?? -1, this.#pending.get(name)?.changedAtMs ?? -1);
  }

  /**
   * Writes rows, replacing whatever is stored. A member that is loading its data tries for `timeoutMs`. Resolves
   * with the error if the write fails; the rows are then retried as deferred rows.
   */
  async write(values: SettingTexts, changedAtMs: number, timeoutMs: number): Promise<ReplyError | undefined> {
    this.defer(values, changedAtMs);
    const rows = [...this.#pending].filter(([name]) => name in values);
    // Inside EXEC, a replica without a log would execute the write in the middle of the transaction.
    await Promise.resolve();
    let error: ReplyError | undefined;
    await poll(
      this.#clock,
      { timeoutMs, backoff: { minMs: loadingPollMs }, finishesAttempt: true },
      async () => {
        error = await this.#send("ALWAYS", rows, changedAtMs);
        return error?.code === "LOADING" ? undefined : true;
      },
    );
    return error;
  }

  /** Queues rows for `flush`. A deferred row does not replace a stored row that was changed at the same time or later. */
  defer(values: SettingTexts, changedAtMs: number): void {
    for (const [name, value] of Object.entries(values)) this.#pending.set(name, { value, changedAtMs });
  }

  /** Writes the pending rows, unless a write is in flight or has just failed. */
  flush(): void {
    if (this.#inFlight > 0 || !this.#canWrite || this.#clock.monotonicMs() < this.#retryAtMs) return;
    const rows = [...this.#pending];
    for (const timeMs of new Set(rows.map(([, row]) => row.changedAtMs))) {
      const group = rows.filter(([, row]) => row.changedAtMs === timeMs);
      void this.#send("IFNEWER", group, timeMs);
    }
  }

  async #send(
    mode: "ALWAYS" | "IFNEWER",
    rows: readonly Row[],
    changedAtMs: number,
  ): Promise<ReplyError | undefined> {
    const pairs = rows.flatMap(([name, { value }]) => [name, value]);
    this.#inFlight++;
    const reply = await call(this.#replica, ["KVORUM", "SETTINGS", mode, changedAtMs, ...pairs]);
    this.#inFlight--;
    if (reply instanceof ReplyError) this.#retryAtMs = this.#clock.monotonicMs() + retryMs;
    else for (const [name, row] of rows) if (this.#pending.get(name) === row) this.#pending.delete(name);
    return reply instanceof ReplyError ? reply : undefined;
  }
}
