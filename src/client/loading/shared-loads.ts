import type { Clock } from "../../platform/clock.ts";
import type { Bulk, Key } from "../api/commands.ts";
import * as commands from "../api/commands.ts";
import { emitWarning } from "../api/events.ts";
import type { Coordinator } from "../coordination/keys.ts";
import { KvClientError } from "../errors.ts";
import { aborted, withTimeout } from "../operations/timeout.ts";
import { optionsOfGetOrSet } from "../options/coordination-options.ts";
import { wrongOption } from "../options/option-names.ts";
import { type GetOrSetOptions, Load, type Loader, type LoadParts } from "./load.ts";

interface SharedLoad {
  readonly load: Load;
  readonly value: Promise<Buffer>;
  /** The calls that have not been aborted. One that has timed out still counts, so that a retry finds the value. */
  callers: number;
}

/** Implements `KvClient.getOrSet`. The concurrent calls for a key share one `Load`, in all views of a client. */
export class SharedLoads {
  readonly #parts: LoadParts;
  /** By key, with one character per byte. */
  readonly #loads = new Map<string, SharedLoad>();
  #hasWarned = false;

  constructor(client: Coordinator, clock: Clock) {
    this.#parts = { client, clock, onNotStored: (error) => this.#warn(error) };
    client.signal.addEventListener("abort", () => {
      for (const { load } of this.#loads.values()) load.abort(closedError());
    });
  }

  async getOrSet(key: Key, loader: Loader, options: GetOrSetOptions): Promise<Bulk> {
    checkArguments(loader, options);
    const { client, clock } = this.#parts;
    const { as = "text", timeout = 0, signal } = options;
    const startMs = client.monotonicMs();
    const hit = await client.run({ ...commands.get(key, as), takes: optionsOfGetOrSet }, options);
    if (hit !== null) return hit;
    if (signal?.aborted) throw aborted(signal);
    const id = Buffer.from(key).toString("latin1");
    const shared = this.#loads.get(id) ?? this.#start(id, key, loader, options);
    shared.callers++;
    try {
      const value = await withTimeout(shared.value, {
        clock,
        timeoutMs: timeout && Math.max(1, Math.ceil(startMs + timeout - client.monotonicMs())),
        signal,
        waitsFor: "the value of getOrSet to be loaded: try again, or increase the timeout",
      });
      // Each caller gets its own copy, because it may modify it.
      return as === "bytes" ? Buffer.from(value) : value.toString();
    } catch (error) {
      if (signal?.aborted && --shared.callers === 0) {
        this.#forget(id, shared.load);
        shared.load.abort(error);
      }
      throw client.signal.aborted ? closedError() : error;
    }
  }

  #start(id: string, key: Key, loader: Loader, options: GetOrSetOptions): SharedLoad {
    const load = new Load(this.#parts, key);
    const shared = {
      load,
      value: load.run(loader, options).finally(() => this.#forget(id, load)),
      callers: 0,
    };
    this.#loads.set(id, shared);
    return shared;
  }

  #forget(id: string, load: Load): void {
    if (this.#loads.get(id)?.load === load) this.#loads.delete(id);
  }

  #warn({ message }: Error): void {
    if (this.#hasWarned || this.#parts.client.signal.aborted) return;
    this.#hasWarned = true;
    emitWarning(`getOrSet could not store a value, so the next call loads it again: ${message}`);
  }
}

function checkArguments(loader: Loader, options: GetOrSetOptions): void {
  if (typeof loader !== "function")
    throw new KvClientError("ERR", "getOrSet: expected a function: getOrSet(key, loader, options)");
  // Other caches take the TTL in this position, and `check` would ignore it.
  if (typeof options === "number") throw optionsOfGetOrSet.unknown(String(options));
  optionsOfGetOrSet.check(options);
  const { ttl, loadTimeout } = options;
  if (ttl !== undefined && !(Number.isSafeInteger(ttl) && ttl > 0))
    throw wrongOption("ttl", "a whole number of ms, 1 or more", ttl);
  if (loadTimeout !== undefined && !(typeof loadTimeout === "number" && loadTimeout >= 0))
    throw wrongOption("loadTimeout", "a number of ms, 0 or more", loadTimeout);
}

function closedError(): KvClientError {
  return new KvClientError("CLOSED", "the client was closed while getOrSet was waiting for a value");
}
