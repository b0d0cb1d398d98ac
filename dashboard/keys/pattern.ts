import { type Bytes, byteOf, encode } from "../parts/bytes.ts";

/** Escapes bytes so that a glob pattern matches them literally. */
export function literal(bytes: Bytes): Bytes {
  return bytes.replace(/[\\*?[\]]/g, "\\$&");
}

export function isGlob(search: string): boolean {
  return /[*?[]/.test(search);
}

/** Converts a search to a MATCH pattern. Text without wildcards matches anywhere, and \xHH is one byte. */
export function patternOf(search: string): Bytes {
  const hasWildcards = isGlob(search);
  const pattern = encode(search).replace(
    hasWildcards ? /\\x([\da-f]{2})|\\./gi : /\\x([\da-f]{2})|\\/gi,
    (match, digits?: string) => (digits ? literal(byteOf(digits)) : hasWildcards ? match : literal(match)),
  );
  return hasWildcards ? pattern : `*${pattern}*`;
}
