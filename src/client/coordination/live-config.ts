import { KvClientError } from "../errors.ts";
import { type Coordinator, type Reading, readKeys } from "./keys.ts";
import { watchKeys } from "./watch.ts";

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

export interface ConfigOptions<T> {
  /** Checks and converts the configuration. Without it, values are taken as they are. */
  readonly schema?: StandardSchema<T>;
  /** Called when a change makes a configuration that the schema refuses. The program goes on with the last good one. */
  readonly onRefused?: (error: KvClientError) => void;
}

/**
 * The configuration of a program that follows the keys below a prefix: see `KvClient.config`. The key "app/limits/burst" is the field
 * `burst` in `limits` of the prefix "app/". A value that is JSON is read as such; any other one is a text.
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
    this.#done = this.#follow(client, prefix, first.reading, options).catch((error: Error) => {
      this.#failure = error;
      this.#wake();
    });
  }

  static async open<T>(
    client: Coordinator,
    prefix: string,
    options: ConfigOptions<T>,
  ): Promise<LiveConfig<T>> {
    const reading = await readKeys<string>(client, prefix);
    const value = await configOf(prefix, reading, options.schema);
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
    this.#end.abort();
    this.#wake();
    await this.#done;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #follow(
    client: Coordinator,
    prefix: string,
    begin: Reading<string>,
    { schema, onRefused }: ConfigOptions<T>,
  ): Promise<void> {
    const { signal } = this.#end;
    const keys = new Map(begin.entries.map((entry) => [entry.key, entry]));
    for await (const change of watchKeys<string>(client, prefix, { initial: true, signal }, begin)) {
      const { key, value, revision } = change;
      if (value === null) keys.delete(key);
      else keys.set(key, { key, value, created: revision, revision });
      if (change.bookmark === undefined) continue;
      const entries = [...keys.values()].sort((a, b) => (a.key < b.key ? -1 : 1));
      try {
        this.current = await configOf(prefix, { ...begin, entries }, schema);
        this.#wake();
      } catch (error) {
        onRefused?.(error as KvClientError);
      }
    }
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

async function configOf<T>(
  prefix: string,
  { entries }: Reading<string>,
  schema: StandardSchema<T> | undefined,
): Promise<T> {
  const root: Fields = Object.create(null);
  for (const { key, value } of entries) put(root, key.slice(prefix.length).split("/"), parsed(value));
  if (schema === undefined) return root as T;
  const result = await schema["~standard"].validate(root);
  if (result.issues === undefined) return result.value;
  const issues = result.issues.map(
    ({ message, path }) => `${(path ?? []).map(nameOf).join("/")}: ${message}`,
  );
  throw new KvClientError("ERR", `the configuration below ${prefix} is refused: ${issues.join("; ")}`);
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

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return text;
  }
}

/** Standard Schema gives the parts of a path as names, or as objects with a `key`. */
function nameOf(part: unknown): string {
  return typeof part === "object" && part !== null && "key" in part ? String(part.key) : String(part);
}
