import type { LookupOptions } from "node:dns";
import type { Clock, Timer } from "../clock.ts";
import type { LookupResult, Resolver } from "./resolver.ts";

export type LookupCallback = (...result: LookupResult) => void;

/** A lookup that takes this long has probably waited for a timeout. */
const slowMs = 1_000;
/** The number of slow names that are remembered. It bounds the memory of a client that is sent to ever new ones. */
const slowNamesMax = 1_000;

/**
 * Keeps slow names from occupying a resolver. Each name has at most one call, which all of its lookups share. The
 * names whose last call was slow get at most half of the calls that the resolver runs at a time.
 */
export class SharedLookups {
  readonly #resolver: Resolver;
  readonly #clock: Clock;
  /** The callbacks of each running or queued call, by name and options. */
  readonly #callbacks: Map<string, Set<LookupCallback>> = new Map();
  readonly #slowNames: Set<string> = new Set();
  readonly #queuedSlowCalls: (() => Promise<void>)[] = [];
  #runningSlowCalls = 0;
  #runningCalls = 0;

  constructor(resolver: Resolver, clock: Clock) {
    this.#resolver = resolver;
    this.#clock = clock;
  }

  /** Like `dns.lookup`. After `cancel`, `callback` is not called. */
  lookup(name: string, options: LookupOptions, callback: LookupCallback): Timer {
    const key = JSON.stringify([name, options]);
    const shared = this.#callbacks.get(key);
    const callbacks = (shared ?? new Set()).add(callback);
    if (shared === undefined) {
      this.#callbacks.set(key, callbacks);
      const call = async (): Promise<void> => {
        const result = callbacks.size > 0 ? await this.#call(name, options) : undefined;
        this.#callbacks.delete(key);
        for (const waiting of callbacks) waiting(...result!);
      };
      void (this.#slowNames.has(name) ? this.#runSlowCall(call) : call());
    }
    return { cancel: () => callbacks.delete(callback) };
  }

  async #runSlowCall(call: () => Promise<void>): Promise<void> {
    this.#queuedSlowCalls.push(call);
    if (this.#runningSlowCalls >= this.#resolver.callsMax / 2) return;
    this.#runningSlowCalls++;
    while (this.#queuedSlowCalls.length > 0) await this.#queuedSlowCalls.shift()!();
    this.#runningSlowCalls--;
  }

  async #call(name: string, options: LookupOptions): Promise<LookupResult> {
    const startMs = this.#clock.monotonicMs();
    // A call that waits for a thread is slow because of other names.
    const hasThread = this.#runningCalls++ < this.#resolver.callsMax;
    const result = await this.#resolver.lookup(name, options);
    this.#runningCalls--;
    if (this.#clock.monotonicMs() - startMs < slowMs) this.#slowNames.delete(name);
    else if (hasThread && this.#slowNames.size < slowNamesMax) this.#slowNames.add(name);
    return result;
  }
}
