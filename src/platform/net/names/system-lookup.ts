import dns, { type LookupOptions } from "node:dns";
import type { LookupFunction } from "node:net";
import type { Clock, Timer } from "../../clock.ts";

/** The callback of `dns.lookup`. */
export type LookupCallback = Parameters<LookupFunction>[2];

/** A lookup that takes this long has probably waited for a timeout. */
const slowMs = 1_000;
/** The number of slow names that are remembered. It bounds the memory of a client that is sent to ever new ones. */
const slowNamesMax = 1_000;

/**
 * Resolves names with getaddrinfo. Its calls cannot be canceled, and libuv runs only two at a time. So each name
 * has at most one call, and the names whose last call was slow take turns, which leaves a thread for the others.
 */
export class SystemLookups {
  readonly #clock: Clock;
  /** The callbacks of each running or queued call, by name and options. */
  readonly #callbacks: Map<string, Set<LookupCallback>> = new Map();
  readonly #slowNames: Set<string> = new Set();
  /** Resolves once the queued calls for slow names have ended. */
  #slowCalls: Promise<void> = Promise.resolve();

  constructor(clock: Clock) {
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
      if (this.#slowNames.has(name)) this.#slowCalls = this.#slowCalls.then(call);
      else void call();
    }
    return { cancel: () => callbacks.delete(callback) };
  }

  async #call(name: string, options: LookupOptions): Promise<Parameters<LookupCallback>> {
    const startMs = this.#clock.monotonicMs();
    const result = await new Promise<Parameters<LookupCallback>>((resolve) =>
      dns.lookup(name, options, (...args) => resolve(args)),
    ).catch((error: Error): Parameters<LookupCallback> => [error, []]);
    if (this.#clock.monotonicMs() - startMs < slowMs) this.#slowNames.delete(name);
    else if (this.#slowNames.size < slowNamesMax) this.#slowNames.add(name);
    return result;
  }
}
