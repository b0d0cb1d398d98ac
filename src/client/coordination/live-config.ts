import type { Reply } from "../../protocol/reply.ts";
import * as commands from "../api/commands.ts";
import { type Prefix, prefixed } from "../api/prefix.ts";
import type { OperationOptions } from "../api/runner.ts";
import { KvClientError } from "../errors.ts";
import { withCallerStack } from "../operations/failed-call.ts";
import { optionsOfKind } from "../options/operation-options.ts";
import { type ConfigField, type ConfigPath, validValue, writesFor } from "./config-changes.ts";
import type { DocumentWrite } from "./config-documents.ts";
import { ConfigKeys, type ConfigState, type StoredKey } from "./config-keys.ts";
import {
  documentSettingOf,
  type Setting,
  type StandardSchema,
  settingOf,
  validate,
} from "./config-schema.ts";
import { type Coordinator, either, type KeyEntry, onlyKey, rangeWords, readingOf } from "./keys.ts";
import type { WatchOptions } from "./watch.ts";

export interface ConfigOptions<T, Input = unknown> extends Pick<WatchOptions, "onInterrupted"> {
  /** Validates and converts the configuration. Without a schema, values are used as parsed. */
  readonly schema?: StandardSchema<T, Input>;
  /**
   * Called when a change results in a configuration that fails validation. The last valid configuration stays
   * in effect.
   */
  readonly onRefused?: (error: KvClientError) => void;
}

/**
 * A configuration object that tracks the keys under a prefix. See `KvClient.config`. With the prefix "app/",
 * the key "app/limits/burst" becomes the field `limits.burst`. Values are parsed as JSON. A value stays a
 * string if it is not JSON, if it is a number that would lose digits, or if the schema expects a string.
 * A JSON document supplies the field at its key and everything nested in it, and the document "app" supplies all
 * fields. A more deeply nested key takes precedence.
 */
export class LiveConfig<T, Input = unknown> implements AsyncDisposable {
  /** The current configuration. Each write or transaction produces a new object. */
  current: T;
  readonly #client: Coordinator;
  readonly #keys: ConfigKeys;
  readonly #schema: StandardSchema<T, Input> | undefined;
  readonly #end = new AbortController();
  readonly #waiting = new Set<() => void>();
  readonly #done: Promise<void>;
  /** The revision of the last change that the watch has delivered, whether it was valid or not. */
  #revision: number;
  /** The revision that `current` reflects. */
  #currentRevision: number;
  /** Resolves when the last call of `set` has written. Calls write one at a time, in order. */
  #lastStore: Promise<unknown> = Promise.resolve();
  /** The error that stopped the watch, if any. */
  #failure: Error | undefined;

  private constructor(
    client: Coordinator,
    keys: ConfigKeys,
    first: Read<T>,
    options: ConfigOptions<T, Input>,
  ) {
    this.current = first.value;
    this.#client = client;
    this.#keys = keys;
    this.#schema = options.schema;
    this.#revision = first.reading.revision;
    this.#currentRevision = first.reading.revision;
    this.#done = this.#follow(first.reading, options).then(
      // The watch also ends when the client is closed.
      () => this.#stop(),
      (error: Error) => {
        this.#failure = error;
        this.#wake();
      },
    );
  }

  static async open<T, Input>(
    client: Coordinator,
    name: string,
    options: ConfigOptions<T, Input>,
  ): Promise<LiveConfig<T, Input>> {
    const keys = new ConfigKeys(client, name);
    const reading = await keys.open(options.onInterrupted);
    const value = await configurationOf(keys.prefix, options.schema, reading);
    return new LiveConfig(client, keys, { reading, value }, options);
  }

  /**
   * Stores the value of one field, or of several fields atomically, and resolves when `current` reflects it:
   *
   *     await config.set("limits/burst", 50);
   *     await config.set({ "range/min": 1, "range/max": 9 });
   *
   * An object replaces the keys nested under its path. Rejects with ERR and stores nothing if the schema would
   * reject the resulting configuration or has no such field.
   */
  set<O, I, Path extends ConfigPath<Accepted<O, I>>>(
    // The types come from `this`, so that a LiveConfig stays assignable to one of a wider type.
    this: LiveConfig<O, I>,
    path: Path,
    value: ConfigField<Accepted<O, I>, Path>,
    options?: OperationOptions,
  ): Promise<void>;
  set<O, I>(
    this: LiveConfig<O, I>,
    values: NoInfer<{ readonly [Path in ConfigPath<Accepted<O, I>>]?: ConfigField<Accepted<O, I>, Path> }>,
    options?: OperationOptions,
  ): Promise<void>;
  async set(first: unknown, second?: unknown, third?: OperationOptions): Promise<void> {
    if (typeof first === "string") return await this.#set(new Map([[first, second]]), third);
    if (typeof first !== "object" || first === null || Symbol.iterator in first)
      throw new KvClientError("ERR", "set: expected a path and a value, or an object of values by path");
    return await this.#set(new Map(Object.entries(first)), second as OperationOptions | undefined);
  }

  /** Yields each new configuration. A slow consumer skips to the latest one. */
  async *changes(): AsyncGenerator<T, void, undefined> {
    let reported = this.current;
    while (!this.#end.signal.aborted) {
      if (reported !== this.current) {
        reported = this.current;
        yield reported;
      } else if (this.#failure !== undefined) throw this.#failure;
      else await this.#nextEvent();
    }
  }

  /** Stops watching the keys. */
  async close(): Promise<void> {
    this.#stop();
    await this.#done;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #set(changes: ReadonlyMap<string, unknown>, options: OperationOptions = {}): Promise<void> {
    optionsOfKind.write.check(options);
    if (this.#isOver)
      throw new KvClientError("CLOSED", "the configuration is closed", "no", { cause: this.#failure });
    if (changes.size === 0) return;
    const stored = this.#lastStore.then(() => this.#store(changes, options));
    this.#lastStore = stored.catch(() => {});
    try {
      await this.#catchUp(await stored, options);
    } catch (error) {
      throw withCallerStack(error);
    }
  }

  /** Validates and writes the changes, and resolves with their revision. Starts again after a conflict. */
  async #store(changes: ReadonlyMap<string, unknown>, options: OperationOptions): Promise<number> {
    const [client, prefix] = [this.#client, this.#keys.prefix];
    const untilMs = client.monotonicMs() + waitMsOf(options);
    do {
      const { entries } = await this.#keys.read({ ...options, consistency: "linearizable" });
      const keyOf = (path: string): commands.Key =>
        prefixed(client.prefix, path === "" ? rootOf(prefix, entries)!.key : prefix + path);
      const stored = settingsOf(prefix, entries);
      const { texts, documents, deleted } = await writesFor(prefix, this.#schema, stored, changes);
      // The schema has accepted the changes only in combination with the other keys, and the writes to a
      // document depend on its structure.
      const premises = entries.filter(({ key }) => {
        const path = key.slice(prefix.length);
        return this.#schema === undefined ? documents.some((write) => write.path === path) : !texts.has(path);
      });
      const pairs = [...texts].map(([path, text]) => [keyOf(path), text] as const);
      const results = await client.runAll(
        [
          ...(premises.length === 0 ? [] : [ifUnchanged(client.prefix, premises)]),
          ...deleted.map((path) => commands.remove(keyOf(path), {})),
          ...documents.map((write) => setInDocument(keyOf(write.path), write)),
          ...(pairs.length === 0
            ? [documentRevision(keyOf(documents[0]!.path))]
            : [commands.setMany(pairs), commands.getWithRevision(pairs[0]![0], "text")]),
        ],
        options,
      );
      const written = results.at(-1) as Revision | null;
      if (written !== null) return written.revision;
    } while (client.monotonicMs() < untilMs);
    throw new KvClientError(
      "TIMEOUT",
      `the change was not stored, because other keys of the configuration ${prefix} keep changing: try again`,
    );
  }

  /** Waits until `current` reflects the write at `revision`. */
  async #catchUp(revision: number, options: OperationOptions): Promise<void> {
    const { signal } = options;
    const finished = new AbortController();
    let isLate = false;
    void this.#client.pause(waitMsOf(options), either(signal, finished.signal)).then(() => {
      isLate = true;
      this.#wake();
    });
    while (this.#revision < revision && !isLate && !this.#isOver) await this.#nextEvent();
    finished.abort();
    if (this.#currentRevision >= revision) return;
    if (this.#revision >= revision)
      throw new KvClientError(
        "ERR",
        `the change was stored, but a concurrent one made the configuration ${this.#keys.prefix} invalid: correct that one`,
        "yes",
      );
    const code = this.#isOver ? "CLOSED" : signal?.aborted === true ? "ABORTED" : "TIMEOUT";
    throw new KvClientError(
      code,
      `the change was stored, but the configuration ${this.#keys.prefix} does not reflect it yet`,
      "yes",
    );
  }

  #follow(begin: ConfigState<KeyEntry>, { onRefused, onInterrupted }: ConfigOptions<T>): Promise<void> {
    return this.#keys.follow(begin, { signal: this.#end.signal, onInterrupted }, async (state) => {
      try {
        this.current = await configurationOf(this.#keys.prefix, this.#schema, state);
        this.#currentRevision = state.revision;
      } catch (error) {
        onRefused?.(error as KvClientError);
      }
      this.#revision = state.revision;
      this.#wake();
    });
  }

  get #isOver(): boolean {
    return this.#end.signal.aborted || this.#failure !== undefined;
  }

  /** Resolves at the next call of `#wake`. */
  #nextEvent(): Promise<void> {
    return new Promise((resolve) => this.#waiting.add(resolve));
  }

  #stop(): void {
    this.#end.abort();
    this.#wake();
  }

  #wake(): void {
    for (const resolve of this.#waiting) resolve();
    this.#waiting.clear();
  }
}

interface Read<T> {
  readonly reading: ConfigState<KeyEntry>;
  readonly value: T;
}

/** The type that `set` accepts: the schema's input type if it is known, and otherwise the configuration's. */
type Accepted<Output, Input> = unknown extends Input ? Output : Input;

type Revision = Pick<KeyEntry, "revision">;

/** Returns the configuration object. Rejects with `KvClientError` ERR if it is invalid. */
async function configurationOf<T>(
  prefix: string,
  schema: StandardSchema<T> | undefined,
  { entries }: ConfigState,
): Promise<T> {
  return validValue(prefix, await validate(schema, settingsOf(prefix, entries)));
}

function settingsOf(prefix: string, keys: readonly StoredKey[]): Setting[] {
  const root = rootOf(prefix, keys);
  return keys
    .filter((entry) => entry.key.length > prefix.length || entry === root)
    .map(({ key, value, isDocument }) =>
      (isDocument ? documentSettingOf : settingOf)(key.slice(prefix.length), value),
    );
}

/** Returns the document that supplies all fields. If both "app/" and "app" exist, it is the former. */
function rootOf(prefix: string, keys: readonly StoredKey[]): StoredKey | undefined {
  return keys.find(({ key }) => key === prefix) ?? keys.find(({ key }) => key.length < prefix.length);
}

/** Builds the condition under which the rest of a transaction is executed: none of these keys has changed. */
function ifUnchanged(prefix: Prefix, entries: readonly KeyEntry[]): commands.Command<boolean> {
  const conditions = entries.flatMap(({ key, keyBytes = key, revision }) => {
    return ["AND", prefixed(prefix, keyBytes), "REVISION", "=", revision];
  });
  return { kind: "read", words: ["IF", ...conditions.slice(1)], convert: commands.isSome };
}

function setInDocument(key: commands.Key, { jsonPath, json }: DocumentWrite): commands.Command<boolean> {
  return { kind: "write", words: ["JSON.SET", key, jsonPath, json], convert: commands.isDone };
}

/** Builds the command that reads the revision of an existing document. */
function documentRevision(key: commands.Key): commands.Command<Revision | null> {
  const convert = (reply: Reply): Revision | null =>
    reply === null ? null : readingOf("", reply, "bytes").entries[0]!;
  return {
    kind: "read",
    words: ["RANGE", ...rangeWords("", onlyKey(key)), "FULL"],
    bulkForm: "bytes",
    convert,
  };
}

/** Returns how long `set` retries after conflicts, and how long it waits for its change to arrive. */
function waitMsOf({ timeout }: OperationOptions): number {
  return Math.min(timeout || waitMsMax, waitMsMax);
}

/** Equals the default timeout of an operation. */
const waitMsMax = 10_000;
