import type { Clock } from "../../platform/clock.ts";
import { KeyNames } from "./key-names.ts";

/** Expensive work is repeated only after this multiple of its duration, which limits the load on the source. */
export const backoffFactor = 10;

/** The names of the keys that have changed since they were last read, oldest change first. */
export class PendingKeys {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #changedAt = new KeyNames<number>();
  /** The large keys that were copied recently. */
  readonly #postponed = new Map<string, { readonly copyMs: number; readonly untilMs: number }>();

  constructor(clock: Pick<Clock, "monotonicMs">) {
    this.#clock = clock;
  }

  get size(): number {
    return this.#changedAt.size;
  }

  /** The used fraction of the memory limit. */
  get usage(): number {
    return this.#changedAt.usage;
  }

  /** The age of the oldest change of a key that is not postponed. */
  get lagMs(): number {
    for (const [name, changedAt] of this.#changedAt)
      if (!this.#postponed.has(name)) return this.#clock.monotonicMs() - changedAt;
    return 0;
  }

  /** The pending keys that are postponed, with the duration of their last copy. */
  get postponed(): { readonly name: string; readonly copyMs: number }[] {
    return [...this.#postponed].flatMap(([name, { copyMs }]) =>
      this.#changedAt.has(name) ? { name, copyMs } : [],
    );
  }

  add(name: string): void {
    if (!this.#changedAt.has(name)) this.#changedAt.set(name, Math.floor(this.#clock.monotonicMs()));
  }

  /** Delays the next copy of a large key, whose last one took `copyMs`. */
  postpone(name: string, copyMs: number): void {
    this.#postponed.set(name, { copyMs, untilMs: this.#clock.monotonicMs() + copyMs * backoffFactor });
  }

  /** Removes and returns the oldest names. Read their values afterwards, so that a later change adds them again. */
  take(count: number, includesPostponed: boolean): string[] {
    const nowMs = this.#clock.monotonicMs();
    for (const [name, { untilMs }] of this.#postponed)
      if (includesPostponed || untilMs <= nowMs) this.#postponed.delete(name);
    const names: string[] = [];
    for (const name of this.#changedAt.keys()) {
      if (names.length === count) break;
      if (!this.#postponed.has(name)) names.push(name);
    }
    for (const name of names) this.#changedAt.delete(name);
    return names;
  }
}
