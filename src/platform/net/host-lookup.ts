import type { LookupFunction } from "node:net";
import { stayAwake } from "../awake.ts";
import { systemClock, type Timer } from "../clock.ts";
import { inProcessResolver, lookupError, type Resolver } from "./resolver.ts";
import { type LookupCallback, SharedLookups } from "./shared-lookups.ts";

let lookups: SharedLookups = new SharedLookups(inProcessResolver, systemClock);

/** Sets the resolver for all outgoing connections of this thread. Only a program that owns its process may call it. */
export function useResolver(resolver: Resolver): void {
  lookups = new SharedLookups(resolver, systemClock);
}

/** Resolves the host name of one outgoing connection. It keeps the process alive until it ends or is canceled. */
export class HostLookup {
  #pending: Timer | undefined;

  /** The `lookup` option of `net.connect` and `http.request`. */
  readonly lookup: LookupFunction = (host, options, callback) => {
    const awake = stayAwake();
    const end: LookupCallback = (...result) => {
      this.#pending = undefined;
      awake.cancel();
      callback(...result);
    };
    const shared = lookups.lookup(host, options, end);
    this.#pending = {
      cancel() {
        shared.cancel();
        end(lookupError(host, "EAI_CANCELED"), []);
      },
    };
  };

  get isRunning(): boolean {
    return this.#pending !== undefined;
  }

  /** Fails the lookup if it is still running. Call it when the connection closes. */
  cancel(): void {
    this.#pending?.cancel();
  }
}
