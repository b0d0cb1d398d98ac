import type { Clock } from "../../platform/clock.ts";
import type { Origin } from "../contract.ts";

/** Time for which a member that forwards a blocked command may take to answer, beyond twice its last delay. */
const probeMsMax = 250;

/** Asks members that forward blocked commands whether their clients are still connected, and notices silent ones. */
export class Probes {
  readonly #clock: Clock;
  /** When each origin's oldest unanswered probe becomes late, in monotonic ms. */
  readonly #lateAtMs = new Map<Origin, number>();
  /** The duration of each origin's last probe, so that a distant member is served eventually. */
  readonly #lastMs = new WeakMap<Origin, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Calls `onConnected` when a client is known to be connected: immediately if it is connected to this member. */
  send(origin: Origin, onConnected: () => void): void {
    if (origin.link?.probe === undefined) {
      onConnected();
      return;
    }
    const sentMs = this.#clock.monotonicMs();
    if (!this.#lateAtMs.has(origin))
      this.#lateAtMs.set(origin, sentMs + probeMsMax + 2 * (this.#lastMs.get(origin) ?? 0));
    origin.link.probe(() => {
      this.#lateAtMs.delete(origin);
      this.#lastMs.set(origin, Math.min(this.#clock.monotonicMs() - sentMs, 4 * probeMsMax));
      onConnected();
    });
  }

  forget(origin: Origin): void {
    if (this.#lateAtMs.size > 0) this.#lateAtMs.delete(origin);
  }

  /** Returns the origins that have become late since the last call. */
  takeLate(): Origin[] {
    if (this.#lateAtMs.size === 0) return [];
    const nowMs = this.#clock.monotonicMs();
    const late = [...this.#lateAtMs].filter(([, atMs]) => atMs <= nowMs).map(([origin]) => origin);
    for (const origin of late) this.#lateAtMs.delete(origin);
    return late;
  }
}
