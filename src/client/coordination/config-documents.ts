import { type JsonValue, parseJson, selectorsOf, stringifyJson, wellFormed } from "../api/json-text.ts";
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
    for (const name of change.path.slice(document.path.length).split("/").filter(Boolean)) {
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
    texts.set(jsonPath, wellFormed(stringifyJson(withIntegers(change.value, value, integersOf(value)))));
  }
  return Array.from(texts, ([jsonPath, json]) => ({ path: document.path, jsonPath, json }));
}

/** The digits of the unsafe integers at one place in a value, and below it. All elements of an array share a place. */
interface Integers {
  readonly digits: Set<string>;
  readonly children: Map<string | undefined, Integers>;
}

function integersOf(value: unknown, into: Integers = { digits: new Set(), children: new Map() }): Integers {
  if (typeof value === "bigint") into.digits.add(String(value));
  else if (typeof value === "object" && value !== null)
    for (const [name, child] of Object.entries(value)) {
      const place = Array.isArray(value) ? undefined : name;
      into.children.set(place, integersOf(child, into.children.get(place)));
    }
  return into;
}

/**
 * A configuration presents unsafe integers as strings. Returns `value` with such strings as integers again, where the
 * `old` value had that integer at the same place. Array elements may have moved.
 */
function withIntegers(value: unknown, old: unknown, integers: Integers | undefined): unknown {
  if (integers === undefined || value === old) return value;
  if (typeof value === "string") return integers.digits.has(value) ? BigInt(value) : value;
  if (typeof value !== "object" || value === null) return value;
  const oldAt = (name: string | number): unknown =>
    (old as Record<string, unknown> | null | undefined)?.[name];
  const { children } = integers;
  if (Array.isArray(value))
    return value.map((element, i) => withIntegers(element, oldAt(i), children.get(undefined)));
  return Object.fromEntries(
    Object.entries(value).map(([name, member]) => [
      name,
      withIntegers(member, oldAt(name), children.get(name)),
    ]),
  );
}
