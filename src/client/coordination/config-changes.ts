import { isDeepStrictEqual } from "node:util";
import { parseJson, stringifyStrictly } from "../api/json-text.ts";
import { KvClientError } from "../errors.ts";
import { type DocumentWrite, documentAt, writesInto } from "./config-documents.ts";
import {
  isWithin,
  type Setting,
  type StandardSchema,
  settingOf,
  type Validation,
  validate,
} from "./config-schema.ts";
import { configValue } from "./config-value.ts";

/** The paths of the fields of `T`, such as "limits/burst". Paths deeper than five levels are not checked. */
export type ConfigPath<T, Depth extends readonly unknown[] = []> = unknown extends T
  ? string
  : T extends readonly unknown[] | { toJSON(key: string): unknown }
    ? never
    : T extends object
      ? Depth["length"] extends 5
        ? string
        : { [F in keyof T & string]: F | `${F}/${ConfigPath<T[F], [...Depth, F]>}` }[keyof T & string]
      : never;

/** The type of the field of `T` at `Path`. */
export type ConfigField<T, Path> = unknown extends T
  ? unknown
  : T extends object
    ? Path extends `${infer First}/${infer Rest}`
      ? ConfigField<T[First & keyof T], Rest>
      : Exclude<T[Path & keyof T], undefined>
    : never;

/** The writes that apply changes to a configuration. Paths are keys without the configuration's prefix. */
export interface ConfigWrites {
  /** The texts to store, by path. */
  readonly texts: ReadonlyMap<string, string>;
  /** The writes for the fields that are part of a JSON document. */
  readonly documents: readonly DocumentWrite[];
  /** The paths of the keys nested under a changed path, which would override its new value. */
  readonly deleted: readonly string[];
}

/**
 * Returns the writes after which the configuration has exactly the given values. Throws `KvClientError` ERR
 * if a value cannot be stored, or if the schema would reject the result or ignore a value.
 */
export async function writesFor(
  prefix: string,
  schema: StandardSchema<unknown> | undefined,
  stored: readonly Setting[],
  changes: ReadonlyMap<string, unknown>,
): Promise<ConfigWrites> {
  const paths = [...changes.keys()];
  for (const path of paths) checkPath(path, paths);
  const kept = stored.filter((setting) => !paths.some((path) => isWithin(setting.path, path)));
  const deleted = stored
    .map(({ path }) => path)
    .filter((old) => !changes.has(old) && paths.some((path) => isWithin(old, path)));
  const jsons = paths.map((path) => jsonOf(path, changes.get(path)));
  const texts = new Map(paths.map((path, i) => [path, jsons[i]!]));
  // These settings have no alternative, so that the schema judges the values as they were given.
  const exact = paths.map((path) => ({ path, value: configValue(texts.get(path)!) }));
  const output = validValue(prefix, await validate(schema, [...kept, ...exact]));
  for (const change of exact)
    if (await isIgnored(schema, [...kept, ...exact], change, output))
      throw new KvClientError(
        "ERR",
        `${change.path}: the schema has no such field; nested fields are separated by a slash, as in limits/burst`,
      );
  for (const [path, text] of await plainTexts(schema, kept, exact)) texts.set(path, text);
  // A field of a document is changed in place, because a key of its own would hide later JSON.SET calls.
  const owners = exact.map(({ path }) => documentAt(stored, path));
  for (const [i, path] of paths.entries()) if (owners[i] !== undefined) texts.delete(path);
  const documents = [...new Set(owners)].flatMap((document) =>
    document === undefined
      ? []
      : writesInto(
          document,
          paths.flatMap((path, i) => (owners[i] === document ? [{ path, value: parseJson(jsons[i]!) }] : [])),
        ),
  );
  return { texts, documents, deleted };
}

/**
 * Returns the changed strings that are read back unchanged if they are stored without JSON's quotes, as other
 * clients expect to find them.
 */
async function plainTexts(
  schema: StandardSchema<unknown> | undefined,
  kept: readonly Setting[],
  changed: readonly Setting[],
): Promise<ReadonlyMap<string, string>> {
  const texts = new Map<string, string>();
  const settings = changed.map((setting) => {
    const { path, value } = setting;
    // UTF-8 cannot encode a lone surrogate, but JSON can.
    if (typeof value !== "string" || /\p{Surrogate}/u.test(value)) return setting;
    const plain = settingOf(path, value);
    if (plain.value !== value && plain.alternative !== value) return setting;
    texts.set(path, value);
    return plain;
  });
  const { issues, switched } = await validate(schema, [...kept, ...settings]);
  for (const setting of settings) {
    const read = switched.has(setting) ? setting.alternative : setting.value;
    if (issues.length > 0 || read !== texts.get(setting.path)) texts.delete(setting.path);
  }
  return texts;
}

/** Returns the schema's output. Throws `KvClientError` ERR if the configuration is invalid. */
export function validValue<T>(prefix: string, { value, issues }: Validation<T>): T {
  if (issues.length === 0) return value as T;
  const list = issues.map(({ path, message }) => (path === "" ? message : `${path}: ${message}`));
  throw new KvClientError("ERR", `invalid configuration ${prefix}: ${list.join("; ")}`);
}

function checkPath(path: string, all: readonly string[]): void {
  if (path.split("/").includes(""))
    throw new KvClientError("ERR", `expected a path such as limits/burst, got ${JSON.stringify(path)}`);
  const parent = all.find((other) => other !== path && other !== "" && isWithin(path, other));
  if (parent !== undefined)
    throw new KvClientError("ERR", `${path}: it is part of ${parent}, so set only one of the two`);
}

/** Serializes a value. Throws `KvClientError` ERR if JSON has no notation for it. */
function jsonOf(path: string, value: unknown): string {
  try {
    return stringifyStrictly(value);
  } catch (error) {
    throw error instanceof KvClientError ? new KvClientError("ERR", `${path}: ${error.message}`) : error;
  }
}

/**
 * Whether the schema drops a setting, as most do with an unknown field. A field that is missing from the
 * output may also have been renamed by a transform, so this tests whether its value matters.
 */
async function isIgnored(
  schema: StandardSchema<unknown> | undefined,
  settings: readonly Setting[],
  setting: Setting,
  output: unknown,
): Promise<boolean> {
  const fieldOf = (fields: unknown, name: string): unknown => (fields as Record<string, unknown>)?.[name];
  if (setting.path.split("/").reduce(fieldOf, output) !== undefined) return false;
  const probes = settings.map((one) => (one === setting ? { path: one.path, value: Symbol() } : one));
  const probed = await validate(schema, probes).catch(() => undefined);
  return probed?.issues.length === 0 && isDeepStrictEqual(probed.value, output);
}
