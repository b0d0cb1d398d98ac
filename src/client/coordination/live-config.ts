import { KvClientError } from "../errors.ts";
import { configValue, spelledNumber } from "./config-value.ts";
import { awaitHistory } from "./history.ts";
import { type Coordinator, identityOf, type KeyEntry, type Reading } from "./keys.ts";
import { readAllKeys } from "./listing.ts";
import { KeyWatch, type WatchOptions } from "./watch.ts";

/**
 * A schema of Zod, Valibot, ArkType or any other library that follows Standard Schema (standardschema.dev). `Output` is the type that it
 * gives.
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
  /** Checks and converts the configuration. Without it, values are taken as they are. */
  readonly schema?: StandardSchema<T>;
  /** Called when a change makes a configuration that the schema refuses. The program goes on with the last good one. */
  readonly onRefused?: (error: KvClientError) => void;
}

/**
 * The configuration of a program that follows the keys below a prefix: see `KvClient.config`. The key "app/limits/burst" is the field
 * `burst` in `limits` of the prefix "app/". A value that is JSON is read as such; any other one is a text, and so is a number
 * that would lose digits.
 */
export class LiveConfig<T> implements AsyncDisposable {
  /** The configuration now. Each write or transaction makes a new object. */
  current: T;
  readonly #end = new AbortController();
  readonly #waiting = new Set<() => void>();
  readonly #done: Promise<void>;
  /** Why the configuration is not followed any more. */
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
    // "app" means "app/", and not "apple" as well. "app:" has a separator of its own.
    const prefix = /[\p{L}\p{N}]$/u.test(name) ? `${name}/` : name;
    await awaitHistory(client, prefix);
    const reading = await readAllKeys<string>(client, prefix);
    const value = await configOf(prefix, reading.entries, options.schema);
    return new LiveConfig(client, prefix, { reading, value }, options);
  }

  /** Goes through the configurations to come. A program that is slow sees only the last one. */
  async *changes(): AsyncGenerator<T, void, undefined> {
    let told = this.current;
    while (!this.#end.signal.aborted) {
      if (told !== this.current) {
        told = this.current;
        yield told;
      } else if (this.#failure !== undefined) throw this.#failure;
      else await new Promise<void>((resolve) => this.#waiting.add(resolve));
    }
  }

  /** Stops to follow the keys. */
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
  // "0.50" is a text at first, since it may be a version. Where the schema refuses that, it gets the number.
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

/** `numbers` are the paths whose values count as numbers however they are spelled. */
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

/** Puts a value where its path leads. Of a key and keys below it, the ones below count. */
function put(root: Fields, path: readonly string[], value: unknown): void {
  let fields = root;
  for (const name of path.slice(0, -1)) {
    if (!hasObject(fields, name)) define(fields, name, Object.create(null));
    fields = fields[name] as Fields;
  }
  const last = path.at(-1)!;
  if (!hasObject(fields, last)) define(fields, last, value);
}

/** Objects from JSON inherit `__proto__`, which leads to what all objects of the program share: only own fields count. */
function hasObject(fields: Fields, name: string): boolean {
  return Object.hasOwn(fields, name) && typeof fields[name] === "object" && fields[name] !== null;
}

/** Makes a field of any name. An assignment to `__proto__` would replace the prototype. */
function define(fields: Fields, name: string, value: unknown): void {
  Object.defineProperty(fields, name, { value, enumerable: true, writable: true, configurable: true });
}

function pathOf(parts: readonly unknown[] = []): string {
  return parts.map(nameOf).join("/");
}

/** Standard Schema gives the parts of a path as names, or as objects with a `key`. */
function nameOf(part: unknown): string {
  return typeof part === "object" && part !== null && "key" in part ? String(part.key) : String(part);
}
