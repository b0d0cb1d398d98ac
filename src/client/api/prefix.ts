import { isUint8Array } from "node:util/types";
/** The beginning of a key or channel name: text, which is sent as UTF-8, or bytes. */
export type Prefix = string | Uint8Array;

/** Returns `name` with the prefix prepended. The result is a string unless one of the two is bytes. */
export function prefixed(prefix: Prefix, name: string | Uint8Array): string | Uint8Array {
  if (prefix === "") return name;
  if (typeof prefix === "string" && typeof name === "string") return prefix + name;
  return Buffer.concat([bytesOf(prefix), bytesOf(name)]);
}

/** Returns a name from a server's reply without the prefix, which it must start with. */
export function unprefixed<T extends string | Buffer>(prefix: Prefix, name: T): T {
  if (prefix === "") return name;
  if (typeof name !== "string") return name.subarray(Buffer.byteLength(prefix)) as T;
  return name.slice((typeof prefix === "string" ? prefix : Buffer.from(prefix).toString()).length) as T;
}

/** Returns the prefix of a view that is created inside another view. */
export function nested(outer: Prefix, inner: Prefix): Prefix {
  // Copy bytes, which the caller may reuse. An untyped caller may pass a number, such as a tenant ID.
  return prefixed(outer, isUint8Array(inner) ? Buffer.from(inner) : String(inner));
}

/** Returns a glob pattern for the names that start with the literal prefix and continue with `pattern`. */
export function patternUnder(prefix: Prefix, pattern: string): string | Uint8Array {
  if (typeof prefix === "string") return escaped(prefix) + pattern;
  return prefixed(Buffer.from(escaped(Buffer.from(prefix).toString("latin1")), "latin1"), pattern);
}

function escaped(text: string): string {
  return text.replace(/[\\*?[\]]/g, "\\$&");
}

function bytesOf(name: string | Uint8Array): Uint8Array {
  return typeof name === "string" ? Buffer.from(name) : name;
}
