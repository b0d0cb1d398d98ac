import { isPromise } from "node:util/types";
import type { ConnectionError } from "../errors.ts";

/** The events of a KvClient, for `client.on`. */
export interface KvClientEvents {
  /** A connection was opened. */
  connect: { readonly address: string };
  /** A connection was closed; `error` is undefined if the client closed it. */
  disconnect: { readonly address: string; readonly error: Error | undefined };
  /** A connection could not be opened. */
  unreachable: { readonly address: string; readonly error: ConnectionError };
  /** The leader or the members have changed. */
  topology: {
    /** The shard that the event concerns. Absent for shard 0, and so in a cluster that was never split. */
    readonly shard?: number;
    readonly term: number;
    /** The leader's "HOST:PORT", or undefined while no leader is known. */
    readonly leader: string | undefined;
    readonly members: readonly string[];
  };
}

export type KvClientEvent = keyof KvClientEvents;
export type Listener<E extends KvClientEvent> = (event: KvClientEvents[E]) => void;
type AnyListener<E extends KvClientEvent> = (event: KvClientEvents[E]) => unknown;

/**
 * The event names that `on` accepts. `error` is never emitted, but code written for other clients listens for
 * it.
 */
const names: readonly string[] = Object.keys({
  connect: 0,
  disconnect: 0,
  unreachable: 0,
  topology: 0,
  error: 0,
} satisfies Record<KvClientEvent | "error", 0>);

/**
 * A client's event emitter. Listeners are optional, because failures reject the affected operations. An error
 * thrown by a listener becomes a process warning and does not affect the client.
 */
export class Events {
  readonly #listeners = new Map<KvClientEvent, Set<Listener<never>>>();

  /** Adds a listener. Returns a function that removes it. */
  on<E extends KvClientEvent>(name: E, listener: Listener<E>): () => void {
    if (!names.includes(name))
      emitWarning(`there is no event "${name}"; there are ${names.slice(0, -1).join(", ")}`);
    let listeners = this.#listeners.get(name);
    if (listeners === undefined) {
      listeners = new Set();
      this.#listeners.set(name, listeners);
    }
    listeners.add(listener);
    return () => void listeners.delete(listener);
  }

  emit<E extends KvClientEvent>(name: E, event: KvClientEvents[E]): void {
    for (const listener of this.#listeners.get(name) ?? []) {
      try {
        const returned = (listener as AnyListener<E>)(event);
        if (isPromise(returned)) returned.catch((error) => warn(name, error));
      } catch (error) {
        warn(name, error);
      }
    }
  }
}

function warn(name: KvClientEvent, error: unknown): void {
  emitWarning(`a listener of "${name}" threw: ${String(error)}`);
}

/** Emits a process warning, which Node.js prints to stderr by default. */
export function emitWarning(message: string): void {
  process.emitWarning(message, "KvClientWarning");
}
