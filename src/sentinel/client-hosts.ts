import { limits } from "../base/limits.ts";
import type { Clock } from "../platform/clock.ts";

/**
 * The hosts whose clients have asked any member for the master. A leader that steps down closes the Redis
 * connections from these hosts.
 */
export class ClientHosts {
  readonly #clock: Clock;
  /** The monotonic time in ms at which each host last asked. The least recently active host comes first. */
  readonly #askedMs = new Map<string, number>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  has(host: string): boolean {
    return this.#askedMs.has(host);
  }

  /** Returns the time since the host last asked, in ms, or Infinity for an unknown host. */
  ageMs(host: string): number {
    return this.#clock.monotonicMs() - (this.#askedMs.get(host) ?? Number.NEGATIVE_INFINITY);
  }

  /** Records that a host has asked. At the limit, it replaces the least recently active host. */
  add(host: string): void {
    this.#moveToEnd(host, this.#clock.monotonicMs());
    if (this.#askedMs.size > limits.sentinelAskersMax)
      this.#askedMs.delete(this.#askedMs.keys().next().value!);
  }

  /** Forgets the hosts that have not asked for an hour, except those with a Redis connection to this member. */
  expire(connected: ReadonlySet<string>): void {
    for (const [host, askedMs] of [...this.#askedMs]) {
      if (connected.has(host)) this.#moveToEnd(host, askedMs);
      else if (this.ageMs(host) >= retentionMs) this.#askedMs.delete(host);
    }
  }

  #moveToEnd(host: string, askedMs: number): void {
    this.#askedMs.delete(host);
    this.#askedMs.set(host, askedMs);
  }
}

const retentionMs = 3_600_000;
