import { type JsonValue, selectorsOf, stringifyJson } from "../api/json-text.ts";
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
  return deepest?.isDocument ? deepest : undefined;
}

/**
 * Returns the writes that store `changes` inside `document`, beginning with those that create missing parents.
 * Throws `KvClientError` ERR for an array index that does not exist.
 */
export function writesInto(document: Setting, changes: readonly Setting[]): DocumentWrite[] {
  const texts = new Map<string, string>();
  for (const change of changes) {
    let value = document.value as JsonValue | undefined;
    let jsonPath = "$";
    for (const name of change.path.split("/").slice(document.path.split("/").length)) {
      if (typeof value !== "object" || value === null) {
        texts.set(jsonPath, "{}");
        value = {};
      }
      const exists = Object.prototype.propertyIsEnumerable.call(value, name);
      if (Array.isArray(value) && !exists)
        throw new KvClientError("ERR", `${change.path}: the array has no index ${name}; set the whole array`);
      jsonPath += selectorsOf([Array.isArray(value) ? Number(name) : name]);
      value = exists ? (value as Record<string, JsonValue>)[name] : undefined;
    }
    texts.set(jsonPath, stringifyJson(change.value));
  }
  return Array.from(texts, ([jsonPath, json]) => ({ path: document.path, jsonPath, json }));
}
