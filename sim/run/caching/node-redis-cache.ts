import { type Reply, ReplyError } from "../../../src/protocol/reply.ts";

/** A cached reply, or an outstanding read while `value` is undefined. */
export interface CacheEntry {
  readonly value?: Reply;
  isValid: boolean;
}

/**
 * A model of node-redis' client-side cache, for one command per key. It has the library's two weaknesses:
 *
 * - A reply is cached in a microtask, after all other messages of its packet have been handled.
 * - A null invalidation forgets the outstanding reads without marking them. Nothing then keeps their replies out of the cache.
 */
export class NodeRedisCache {
  readonly #entries = new Map<string, CacheEntry>();
  readonly #isBroadcast: boolean;

  /** With BCAST, which node-redis does not use, the server knows no keys, so a null invalidation must cover the outstanding reads. */
  constructor(isBroadcast: boolean) {
    this.#isBroadcast = isBroadcast;
  }

  /** The keys that are cached or being read, oldest first. */
  get keys(): string[] {
    return [...this.#entries.keys()];
  }

  get(key: string): CacheEntry | undefined {
    return this.#entries.get(key);
  }

  /** Calls `send` and caches its reply, unless the key is cached or being read. */
  async read(key: string, send: () => Promise<Reply | undefined>): Promise<void> {
    if (this.#entries.has(key)) return;
    const loading = { isValid: true };
    this.#entries.set(key, loading);
    const value = await send();
    if (!loading.isValid) return;
    this.invalidate([key]);
    if (value !== undefined && !(value instanceof ReplyError))
      this.#entries.set(key, { value, isValid: true });
  }

  /** Handles a push message. */
  readonly onPush = (push: Reply): void => {
    const [kind, keys] = push as [string, string[] | null];
    if (kind !== "invalidate") return;
    if (keys !== null || this.#isBroadcast) this.invalidate(keys ?? this.keys);
    else this.#entries.clear();
  };

  invalidate(keys: readonly string[]): void {
    for (const key of keys) {
      const entry = this.#entries.get(key);
      if (entry !== undefined) entry.isValid = false;
      this.#entries.delete(key);
    }
  }
}

/** Returns the commands with which node-redis opens a caching connection. `mode` has the arguments of CLIENT TRACKING. */
export function handshakeOf(mode: string): string[][] {
  return ["HELLO 3", "CLIENT SETINFO LIB-NAME node-redis", `CLIENT TRACKING ${mode}`].map((command) =>
    command.split(" "),
  );
}

/** The arguments of CLIENT TRACKING that the simulator's clients choose from. */
export const trackingModes: readonly string[] = [
  "ON",
  "ON",
  "ON NOLOOP",
  "ON OPTIN",
  "ON OPTOUT",
  "ON BCAST",
];
