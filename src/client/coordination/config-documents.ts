import { type JsonValue, parseJson, selectorsOf, stringifyJson } from "../api/json-text.ts";
import { KvClientError } from "../errors.ts";
import { isWithin, type Setting } from "./config-schema.ts";

/** One JSON.SET. `path` is the document's key without the configuration's prefix. */
export interface DocumentWrite {
  readonly path: string;
  readonly jsonPath: string;
  readonly json: string;
}

/** Returns the stored document that supplies the field at `path`, unless a more deeply nested key does. */
export function documentAt(stored: readonly Setting[], path: string): Setting | undefined {
  const owners = stored.filter((setting) => isWithin(path, setting.path));
  const [deepest] = owners.sort((a, b) => b.path.length - a.path.length);
  return deepest?.documentText === undefined ? undefined : deepest;
}

/**
 * Returns the writes that store `changes` inside `document`, beginning with those that create missing parents.
 * Throws `KvClientError` ERR for an array index that does not exist.
 */
export function writesInto(document: Setting, changes: readonly Setting[]): DocumentWrite[] {
  const texts = new Map<string, string>();
  const root = parseJson(document.documentText!) as JsonValue;
  for (const change of changes) {
    let value: JsonValue | undefined = root;
    let jsonPath = "$";
    for (const name of change.path.split("/").slice(document.path.split("/").length)) {
      if (typeof value !== "object" || value === null) {
        texts.set(jsonPath, "{}");
        value = {};
      }
      const exists: boolean = Object.prototype.propertyIsEnumerable.call(value, name);
      if (Array.isArray(value) && !exists)
        throw new KvClientError("ERR", `${change.path}: the array has no index ${name}; set the whole array`);
      jsonPath += selectorsOf([Array.isArray(value) ? Number(name) : name]);
      value = exists ? (value as Record<string, JsonValue>)[name] : undefined;
    }
    texts.set(jsonPath, stringifyJson(withIntegersOf([value], change.value)));
  }
  return Array.from(texts, ([jsonPath, json]) => ({ path: document.path, jsonPath, json }));
}

/**
 * A configuration presents unsafe integers as strings. Returns `value` with such strings as integers again, where one of
 * the `replaced` values has that integer at the same place. Array elements may have moved.
 */
function withIntegersOf(replaced: readonly unknown[], value: unknown): unknown {
  if (typeof value === "string")
    return replaced.find((old) => typeof old === "bigint" && String(old) === value) ?? value;
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) {
    const elements = replaced.filter(Array.isArray).flat().filter(mayHoldInteger);
    return value.map((element) => withIntegersOf(elements, element));
  }
  const members = Object.entries(value).map(([name, member]) => {
    const old = replaced.map((object) => (object as Record<string, unknown> | null | undefined)?.[name]);
    return [name, withIntegersOf(old, member)];
  });
  return Object.fromEntries(members);
}

function mayHoldInteger(value: unknown): boolean {
  return (
    typeof value === "bigint" ||
    (typeof value === "object" && value !== null && Object.values(value).some(mayHoldInteger))
  );
}
