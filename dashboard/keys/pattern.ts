import { type Bytes, byteOf, encode, label } from "../parts/bytes.ts";

/** Escapes bytes so that a glob pattern matches them literally. */
export function literal(bytes: Bytes): Bytes {
  return bytes.replace(/[\\*?[\]]/g, "\\$&");
}

export function isGlob(search: string): boolean {
  return /[*?[]/.test(search);
}

/** Converts a glob as the user types it, in which \xHH is one byte, to a MATCH pattern. */
export function globOf(text: string): Bytes {
  return encode(text).replace(/\\x([\da-f]{2})|\\./gi, (match, digits?: string) =>
    digits ? literal(byteOf(digits)) : match,
  );
}

/** Returns the glob that a search stands for. Text without wildcards matches anywhere. */
export function searchGlob(search: string): string {
  return isGlob(search) ? search : `*${search.replace(/\\(?!x[\da-f]{2})/gi, "\\\\")}*`;
}

/** Returns the glob for the keys with a prefix, as the user would type it. */
export function prefixGlob(prefix: Bytes): string {
  return `${literal(prefix).replace(/[^ -~]+/g, label)}*`;
}

/** Converts a search to a MATCH pattern. */
export function patternOf(search: string): Bytes {
  return globOf(searchGlob(search));
}

/** Returns the prefix of `key` one level below `parent`, including its separator, if there is one. */
export function nextPrefix(key: Bytes, parent: Bytes): Bytes | undefined {
  const segment = /^[:/]*[^:/]+[:/]/.exec(key.slice(parent.length))?.[0];
  return segment && parent + segment;
}
