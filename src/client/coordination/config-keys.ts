import type { Key } from "../api/commands.ts";
import { prefixed } from "../api/prefix.ts";
import type { OperationOptions } from "../api/runner.ts";
import { isTransientError, type KvClientError } from "../errors.ts";
import { awaitHistory } from "./history.ts";
import { type Bounds, type Coordinator, identityOf, type KeyEntry, onlyKey, pauseAfter } from "./keys.ts";
import { readAllKeys } from "./listing.ts";
import { queueOf } from "./queue.ts";
import { KeyWatch, type WatchOptions } from "./watch.ts";

export type StoredKey = Pick<KeyEntry, "key" | "keyBytes" | "value" | "isDocument">;

/** The keys of a configuration at one revision. */
export interface ConfigState<Entry = StoredKey> {
  readonly revision: number;
  readonly entries: readonly Entry[];
}

/**
 * Reads and watches the keys of a configuration: those under its prefix, and the document of its name. These are two
 * ranges, because a single one would include unrelated keys such as "app-cache:1" between "app" and "app/".
 */
export class ConfigKeys {
  readonly prefix: string;
  readonly #client: Coordinator;
  /** The key of the document, or undefined if that is the prefix itself or the user may not read it. */
  #document: Bounds | undefined;

  constructor(client: Coordinator, name: string) {
    this.#client = client;
    // Append "/" so that "app" does not also match "apple". A name like "app:" already ends in a separator.
    this.prefix = /[\p{L}\p{N}]$/u.test(String(prefixed(client.prefix, name))) ? `${name}/` : name;
    if (this.prefix !== name) this.#document = onlyKey(name);
  }

  /** Enables the history, and reads the state from which `follow` can continue. */
  async open(onInterrupted: WatchOptions["onInterrupted"]): Promise<ConfigState<KeyEntry>> {
    await awaitHistory(this.#client, this.prefix, undefined, onInterrupted);
    return this.read({}).catch((error: KvClientError) => {
      if (error.code !== "NOPERM") throw error;
      // A user may be restricted to the keys under the prefix.
      this.#document = undefined;
      return this.read({});
    });
  }

  /** Reads all keys at one revision. */
  async read(options: OperationOptions): Promise<ConfigState<KeyEntry>> {
    try {
      return await this.#read(options);
    } catch (error) {
      // A stale read may return a revision from before the start of the history.
      if ((error as KvClientError).code !== "COMPACTED") throw error;
      return this.#read({ ...options, consistency: "linearizable" });
    }
  }

  /**
   * Calls `changed` with the states that follow `begin`, one call at a time and in order. A state never has only
   * part of a transaction. Resolves when `signal` aborts or the client is closed.
   */
  async follow(
    begin: ConfigState<KeyEntry>,
    options: Pick<WatchOptions, "onInterrupted"> & { readonly signal: AbortSignal },
    changed: (state: ConfigState) => Promise<void>,
  ): Promise<void> {
    const client = this.#client;
    const failed = new AbortController();
    const signal = AbortSignal.any([options.signal, failed.signal, client.signal]);
    let reported = begin.revision;
    let turn: Promise<void> = Promise.resolve();
    const watch = async (range: Key | Bounds, other: Key | Bounds | undefined): Promise<void> => {
      const isPrefix = range === this.prefix;
      const entries = begin.entries.filter(({ key }) => key.startsWith(this.prefix) === isPrefix);
      const start = { ...begin, entries, hasMore: false, last: undefined, includes: this.#includes };
      const onInterrupted = isPrefix ? options.onInterrupted : undefined;
      const keys = new Map<string, StoredKey>(entries.map((entry) => [identityOf(entry), entry]));
      let isChanged = false;
      for await (const change of new KeyWatch(
        client,
        range,
        { initial: true, signal, onInterrupted },
        start,
      )) {
        const { value, bookmark } = change;
        if (value !== null) keys.set(identityOf(change), { ...change, value });
        if (value !== null || keys.delete(identityOf(change))) isChanged = true;
        if (bookmark === undefined || !isChanged) continue;
        isChanged = false;
        turn = turn.then(async () => {
          // The other watch may already have reported this revision or a later one.
          if (bookmark <= reported) return;
          const state = await this.#complete(
            { revision: bookmark, entries: [...keys.values()] },
            other,
            signal,
          );
          if (state === undefined) return;
          reported = state.revision;
          await changed(state);
        });
        await turn;
      }
    };
    const watches = [watch(this.prefix, this.#document)];
    if (this.#document !== undefined) watches.push(watch(this.#document, this.prefix));
    await Promise.all(watches).finally(() => failed.abort());
  }

  /**
   * Adds the keys of the range `other` at the same revision, since its watch may be ahead or behind. Reads the current
   * state if that revision has been compacted. Retries until it succeeds, or resolves with undefined if `signal` aborts.
   */
  async #complete(
    part: ConfigState,
    other: Key | Bounds | undefined,
    signal: AbortSignal,
  ): Promise<ConfigState | undefined> {
    let isCompacted = false;
    for (let failures = 0; !signal.aborted; failures++) {
      try {
        if (isCompacted) return await this.#read({ signal, consistency: "linearizable" });
        return {
          ...part,
          entries: [...part.entries, ...(await this.#readAt(other, part.revision, { signal }))],
        };
      } catch (error) {
        if ((error as KvClientError).code === "COMPACTED") isCompacted = true;
        else if (!signal.aborted && !isTransientError(error)) throw error;
        await pauseAfter(this.#client, failures, signal);
      }
    }
    return undefined;
  }

  async #read(options: OperationOptions): Promise<ConfigState<KeyEntry>> {
    const { revision, entries } = await readAllKeys<string>(this.#client, this.prefix, options);
    const document = await this.#readAt(this.#document, revision, options);
    return { revision, entries: [...document, ...entries.filter(this.#includes)] };
  }

  async #readAt(
    range: Key | Bounds | undefined,
    revision: number,
    options: OperationOptions,
  ): Promise<KeyEntry[]> {
    if (range === undefined) return [];
    // A store that has never been written to has revision 0, which RANGE rejects.
    const { entries } = await readAllKeys<string>(this.#client, range, {
      ...options,
      ...(revision > 0 && { at: revision }),
    });
    return revision > 0 ? entries.filter(this.#includes) : [];
  }

  /** Whether a key supplies fields. Collections, locks and elections do not, and the key of the name must be an object document. */
  readonly #includes = (entry: KeyEntry): boolean =>
    entry.key.length <= this.prefix.length
      ? entry.isDocument === true && entry.value.startsWith("{")
      : entry.collection === undefined && queueOf(entry) === undefined;
}
