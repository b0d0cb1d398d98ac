import { parseJson } from "../api/json-text.ts";
import { configValue, spelledNumber } from "./config-value.ts";

/**
 * A schema from Zod, Valibot, ArkType or any other library that implements Standard Schema
 * (standardschema.dev). `Output` is the type of the validated value, and `Input` the type that it accepts.
 */
export interface StandardSchema<Output, Input = unknown> {
  readonly "~standard": {
    readonly version: 1;
    readonly vendor: string;
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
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

/** One key of a configuration. `path` is the key without the configuration's prefix, or empty for its own document. */
export interface Setting {
  readonly path: string;
  readonly value: unknown;
  /** A second interpretation of the stored text, which is used if the schema rejects `value`. */
  readonly alternative?: string | number | undefined;
  /** The compact text, if the key holds a JSON document. */
  readonly documentText?: string;
}

/**
 * Interprets a stored text. Some texts are ambiguous: 10115 is a number or a postal code, and 1.10 is a
 * version or a number.
 */
export function settingOf(path: string, text: string): Setting {
  const value = configValue(text);
  return { path, value, alternative: typeof value === "string" ? spelledNumber(text) : text };
}

/** Interprets a document, whose types are unambiguous. Unsafe integers become strings, as in `settingOf`. */
export function documentSettingOf(path: string, text: string): Setting {
  return { path, value: parseJson(text, String), documentText: text };
}

/** The result of validating a configuration. */
export interface Validation<T> {
  /** The schema's output. Undefined if there are issues. */
  readonly value: T | undefined;
  readonly issues: readonly Issue[];
  /** The settings whose `alternative` was used. */
  readonly switched: ReadonlySet<Setting>;
}

interface Issue {
  readonly path: string;
  readonly message: string;
}

/**
 * Builds the configuration object and validates it. Standard Schema does not reveal which type a field
 * expects, so a rejected value is validated again with its alternative interpretation.
 */
export async function validate<T>(
  schema: StandardSchema<T> | undefined,
  settings: readonly Setting[],
): Promise<Validation<T>> {
  const sorted = settings.toSorted((a, b) => (a.path < b.path ? -1 : 1));
  if (schema === undefined)
    return { value: fieldsOf(sorted, new Set()) as T, issues: [], switched: new Set() };
  return new Search(schema, sorted).run();
}

/** Searches for an interpretation of the settings that the schema accepts. */
class Search<T> {
  readonly #schema: StandardSchema<T>;
  readonly #settings: readonly Setting[];
  /** The settings that have an alternative, by path. */
  readonly #ambiguous: ReadonlyMap<string, Setting>;
  /** The message with which the schema rejected a setting's first interpretation, by path. */
  readonly #firstMessages = new Map<string, string>();
  /** The paths of the objects for which combinations have been tried. */
  readonly #searched = new Set<string>();
  #combinationsLeft: number;

  constructor(schema: StandardSchema<T>, settings: readonly Setting[]) {
    this.#schema = schema;
    this.#settings = settings;
    const ambiguous = settings.filter(({ alternative }) => alternative !== undefined);
    this.#ambiguous = new Map(ambiguous.map((setting) => [setting.path, setting]));
    this.#combinationsLeft = Math.min(combinationsMax, searchedSettingsMax / settings.length);
  }

  async run(): Promise<Validation<T>> {
    let last = await this.#attempt([]);
    while (last.issues.length > 0) {
      const next = (await this.#switchRejected(last)) ?? (await this.#switchNested(last));
      if (next === undefined) break;
      last = next;
    }
    return { ...last, issues: last.issues.map((issue) => this.#explained(issue)) };
  }

  /** Switches the settings that the issues name. Returns undefined if there is none left to switch. */
  async #switchRejected({ issues, switched }: Validation<T>): Promise<Validation<T> | undefined> {
    const rejected: Setting[] = [];
    for (const { path, message } of issues) {
      const setting = this.#ambiguous.get(path);
      if (setting === undefined || switched.has(setting)) continue;
      this.#firstMessages.set(path, message);
      rejected.push(setting);
    }
    return rejected.length === 0 ? undefined : this.#attempt([...switched, ...rejected]);
  }

  /**
   * Handles an issue that names only an object, as a union of objects does, by switching combinations of the
   * settings inside it. Returns undefined if that resolves no issue.
   */
  async #switchNested({ issues, switched }: Validation<T>): Promise<Validation<T> | undefined> {
    for (const { path } of issues) {
      if (this.#combinationsLeft < 1) break;
      if (this.#searched.has(path)) continue;
      this.#searched.add(path);
      const inside = [...this.#ambiguous.values()].filter(
        (setting) => !switched.has(setting) && isWithin(setting.path, path),
      );
      for (const combination of combinationsOf(inside)) {
        if (this.#combinationsLeft-- < 1) return undefined;
        const next = await this.#attempt([...switched, ...combination]);
        if (!next.issues.some((issue) => isWithin(issue.path, path))) return next;
      }
    }
    return undefined;
  }

  async #attempt(settings: readonly Setting[]): Promise<Validation<T>> {
    const switched = new Set(settings);
    const result = await this.#schema["~standard"].validate(fieldsOf(this.#settings, switched));
    if (result.issues === undefined) return { value: result.value, issues: [], switched };
    const issues = Array.from(result.issues, ({ message, path }) => ({ path: pathOf(path), message }));
    return { value: undefined, issues, switched };
  }

  /** Reports why both interpretations were rejected, since either may be the intended one. */
  #explained({ path, message }: Issue): Issue {
    const first = this.#firstMessages.get(path);
    if (first === undefined || first === message) return { path, message };
    return { path, message: `${first} (as a ${typeof this.#ambiguous.get(path)!.alternative}: ${message})` };
  }
}

/**
 * The limits on the combinations that are tried for one configuration, and on the total number of settings
 * that they validate. They bound the time that an invalid configuration blocks the event loop.
 */
const combinationsMax = 1_024;
const searchedSettingsMax = 100_000;

/** Yields all items together, and then the other non-empty subsets, smallest first. */
function* combinationsOf<T>(items: readonly T[]): Iterable<readonly T[]> {
  if (items.length > 0) yield items;
  for (let size = 1; size < items.length; size++) yield* subsetsOf(items, size, 0);
}

function* subsetsOf<T>(items: readonly T[], size: number, from: number): Iterable<readonly T[]> {
  if (size === 0) yield [];
  else
    for (let i = from; i + size <= items.length; i++)
      for (const rest of subsetsOf(items, size - 1, i + 1)) yield [items[i]!, ...rest];
}

/** Whether `path` is `parent` or a field nested in it. The empty path is the whole configuration. */
export function isWithin(path: string, parent: string): boolean {
  return parent === "" || path === parent || path.startsWith(`${parent}/`);
}

interface Fields {
  [name: string]: unknown;
}

/** Builds the nested configuration object. The settings must be sorted, so that nested keys win. */
function fieldsOf(settings: readonly Setting[], switched: ReadonlySet<Setting>): Fields {
  const root: Fields = Object.create(null);
  for (const setting of settings) {
    const value = switched.has(setting) ? setting.alternative : setting.value;
    // Copy objects, because nested keys are merged into them.
    if (setting.path === "") Object.assign(root, copyJson(value));
    else put(root, setting.path.split("/"), copyJson(value));
  }
  return root;
}

/** In Jest, `structuredClone` is missing or returns objects with the prototypes of another `vm` context. */
function copyJson(value: unknown): unknown {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(copyJson);
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, copyJson(field)]));
}

function put(root: Fields, path: readonly string[], value: unknown): void {
  let fields = root;
  for (const name of path.slice(0, -1)) {
    if (!hasObject(fields, name)) define(fields, name, Object.create(null));
    fields = fields[name] as Fields;
  }
  define(fields, path.at(-1)!, value);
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
  return Array.from(parts, nameOf).join("/");
}

/** Returns the name of a path segment. In Standard Schema, a segment is a name or an object with a `key`. */
function nameOf(part: unknown): string {
  return typeof part === "object" && part !== null && "key" in part ? String(part.key) : String(part);
}
