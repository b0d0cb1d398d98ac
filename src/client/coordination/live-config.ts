import { KvClientError } from "../errors.ts";
import { configValue, spelledNumber } from "./config-value.ts";
import { awaitHistory } from "./history.ts";
import { type Coordinator, identityOf, type KeyEntry, type Reading } from "./keys.ts";
import { readAllKeys } from "./listing.ts";
import { KeyWatch, type WatchOptions } from "./watch.ts";

/**
 * A schema from Zod, Valibot, ArkType or any other library that implements Standard Schema
 * (standardschema.dev). `Output` is the type of the validated value.
 */
export interface StandardSchema<Output> {
  readonly "~standard": {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly input: unknown; readonly output: Output } | undefined;
  };
}

type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | {
      readonly issues: readonly {
        readonly message: string;
        readonly path?: readonly unknown[] | undefined;
      }[];
    };

export interface ConfigOptions<T> extends Pick<WatchOptions, "onInterrupted"> {
  /** Validates and converts the configuration. Without a schema, values are used as parsed. */
  readonly schema?: StandardSchema<T>;
  /**
   * Called when a change results in a configuration that fails validation. The last valid configuration stays
   * in effect.
   */
  readonly onRefused?: (error: KvClientError) => void;
}

/**
 * A configuration object that tracks the keys under a prefix. See `KvClient.config`. With the prefix "app/",
 * the key "app/limits/burst" becomes the field `limits.burst`. Values are parsed as JSON; anything else stays
 * a string, as does a number that would lose digits.
 */
export class LiveConfig<T> implements AsyncDisposable {
  /** The current configuration. Each write or transaction produces a new object. */
  current: T;
  readonly #end = new AbortController();
  readonly #waiting = new Set<() => void>();
  readonly #done: Promise<void>;
  /** The error that stopped the watch, if any. */
  #failure: Error | undefined;

  private constructor(client: Coordinator, prefix: string, first: Read<T>, options: ConfigOptions<T>) {
    this.current = first.value;
    this.#done = this.#follow(client, prefix, first.reading, options).then(
      // The watch also ends when the client is closed.
      () => this.#stop(),
      (error: Error) => {
        this.#failure = error;
        this.#wake();
      },
    );
  }

  static async open<T>(client: Coordinator, name: string, options: ConfigOptions<T>): Promise<LiveConfig<T>> {
    // Append "/" so that "app" does not also match "apple". A name like "app:" already ends in a separator.
    const prefix = /[\p{L}\p{N}]$/u.test(name) ? `${name}/` : name;
    await awaitHistory(client, prefix);
    const reading = await readAllKeys<string>(client, prefix);
    const value = await configOf(prefix, reading.entries, options.schema);
    return new LiveConfig(client, prefix, { reading, value }, options);
  }

  /** Yields each new configuration. A slow consumer skips to the latest one. */
  async *changes(): AsyncGenerator<T, void, undefined> {
    let reported = this.current;
    while (!this.#end.signal.aborted) {
      if (reported !== this.current) {
        reported = this.current;
        yield reported;
      } else if (this.#failure !== undefined) throw this.#failure;
      else await new Promise<void>((resolve) => this.#waiting.add(resolve));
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

  async #follow(
    client: Coordinator,
    prefix: string,
    begin: Reading<string>,
    { schema, onRefused, onInterrupted }: ConfigOptions<T>,
  ): Promise<void> {
    const { signal } = this.#end;
    const keys = new Map<string, Setting>(begin.entries.map((entry) => [identityOf(entry), entry]));
    for await (const change of new KeyWatch(
      client,
      prefix,
      { initial: true, signal, onInterrupted },
      begin,
    )) {
      const { value } = change;
      if (value === null) keys.delete(identityOf(change));
      else keys.set(identityOf(change), { ...change, value });
      if (change.bookmark === undefined) continue;
      const entries = [...keys.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
      try {
        this.current = await configOf(prefix, entries, schema);
        this.#wake();
      } catch (error) {
        onRefused?.(error as KvClientError);
      }
    }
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
  readonly reading: Reading<string>;
  readonly value: T;
}

type Setting = Pick<KeyEntry, "key" | "value" | "collection">;

async function configOf<T>(
  prefix: string,
  entries: readonly Setting[],
  schema: StandardSchema<T> | undefined,
): Promise<T> {
  if (schema === undefined) return fieldsOf(prefix, entries) as T;
  let result = await schema["~standard"].validate(fieldsOf(prefix, entries));
  // A value like "0.50" is first kept as a string, since it may be a version. If the schema rejects that,
  // retry with the number.
  const refused = new Set(result.issues?.map(({ path }) => pathOf(path)));
  if (
    entries.some(
      ({ key, value }) => refused.has(key.slice(prefix.length)) && spelledNumber(value) !== undefined,
    )
  )
    result = await schema["~standard"].validate(fieldsOf(prefix, entries, refused));
  if (result.issues === undefined) return result.value;
  const issues = result.issues.map(({ message, path }) => `${pathOf(path)}: ${message}`);
  throw new KvClientError("ERR", `the configuration below ${prefix} is refused: ${issues.join("; ")}`);
}

/**
 * Builds the nested configuration object. Values at the paths in `numbers` are parsed as numbers regardless
 * of notation.
 */
function fieldsOf(prefix: string, entries: readonly Setting[], numbers?: ReadonlySet<string>): Fields {
  const root: Fields = Object.create(null);
  for (const { key, value, collection } of entries) {
    const path = key.slice(prefix.length);
    const number = numbers?.has(path) ? spelledNumber(value) : undefined;
    if (path !== "" && collection === undefined) put(root, path.split("/"), number ?? configValue(value));
  }
  return root;
}

interface Fields {
  [name: string]: unknown;
}

/** Stores a value at a nested path. If a key conflicts with keys nested under it, the nested keys win. */
function put(root: Fields, path: readonly string[], value: unknown): void {
  let fields = root;
  for (const name of path.slice(0, -1)) {
    if (!hasObject(fields, name)) define(fields, name, Object.create(null));
    fields = fields[name] as Fields;
  }
  const last = path.at(-1)!;
  if (!hasObject(fields, last)) define(fields, last, value);
}

/**
 * Whether an own property holds an object. Inherited properties are ignored, because following `__proto__`
 * would pollute `Object.prototype`.
 */
function hasObject(fields: Fields, name: string): boolean {
  return Object.hasOwn(fields, name) && typeof fields[name] === "object" && fields[name] !== null;
}

/** Defines a property with any name. A plain assignment to `__proto__` would replace the prototype. */
function define(fields: Fields, name: string, value: unknown): void {
  Object.defineProperty(fields, name, { value, enumerable: true, writable: true, configurable: true });
}

function pathOf(parts: readonly unknown[] = []): string {
  return parts.map(nameOf).join("/");
}

/** Returns the name of a path segment. In Standard Schema, a segment is a name or an object with a `key`. */
function nameOf(part: unknown): string {
  return typeof part === "object" && part !== null && "key" in part ? String(part.key) : String(part);
}
