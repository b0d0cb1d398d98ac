import { Glob } from "../../../base/glob.ts";
import { limits } from "../../../base/limits.ts";
import { copyToKeep } from "../../../base/memory/allocations.ts";
import { prefixEnd } from "../../../base/prefix-end.ts";
import type { KeyRange } from "../history/key-range.ts";

interface Pattern {
  readonly glob: Glob;
  readonly access: number;
  /**
   * Whether the pattern ends with a star, so that if it matches a text it matches everything that starts with
   * that text.
   */
  readonly isOpenEnded: boolean;
  /** The text before the final star, if it has no special character. */
  readonly prefix: Buffer | undefined;
}

/** The key patterns of one ACL selector. `access` is READ, WRITE or both. */
export class KeyPatterns {
  readonly #patterns: readonly Pattern[];

  constructor(accessByPattern: ReadonlyMap<string, number>) {
    this.#patterns = [...accessByPattern].map(([text, access]) => ({
      glob: new Glob(copyToKeep(text)),
      access,
      // A star after "[" may be a member of a character class.
      isOpenEnded: /^(?:[^\\[]|\\.)*\*$/s.test(text),
      prefix: /^[^\\[?*]*\*$/.test(text) ? copyToKeep(text.slice(0, -1)) : undefined,
    }));
  }

  /**
   * Whether any pattern grants the access bits (READ, WRITE) in `requiredAccess` for the key bytes[from, to).
   */
  allowsKey(bytes: Uint8Array, from: number, to: number, requiredAccess: number): boolean {
    const patterns = this.#patterns;
    for (let i = 0; i < patterns.length; i++)
      if (grants(patterns[i]!, requiredAccess) && matchesKey(patterns[i]!, bytes, from, to)) return true;
    return false;
  }

  /** Whether one pattern allows every key that begins with a prefix. */
  allowsPrefix(prefix: Buffer, requiredAccess: number): boolean {
    return this.#patterns.some(
      (pattern) =>
        pattern.isOpenEnded &&
        grants(pattern, requiredAccess) &&
        pattern.glob.matches(prefix, 0, prefix.length),
    );
  }

  /** Whether a single pattern allows every possible key in a range. */
  allowsRange(range: KeyRange, requiredAccess: number): boolean {
    const { from, to } = range;
    if (to?.equals(keyAfter(from))) return this.allowsKey(from, 0, from.length, requiredAccess);
    return this.allowsPrefix(sharedPrefix(range), requiredAccess);
  }

  /**
   * Returns the next key to check after the permitted key `allowed`, skipping those covered by the same
   * prefix pattern.
   */
  nextToCheck(allowed: Buffer, requiredAccess: number): Buffer {
    for (const pattern of this.#patterns) {
      const { prefix } = pattern;
      if (grants(pattern, requiredAccess) && prefix?.equals(allowed.subarray(0, prefix.length)))
        return prefixEnd(prefix) ?? keyAfter(allowed);
    }
    return keyAfter(allowed);
  }
}

function grants(pattern: Pattern, requiredAccess: number): boolean {
  return (pattern.access & requiredAccess) === requiredAccess;
}

/** Most patterns are a prefix and a star, and comparing the prefix is faster than the glob matcher. */
function matchesKey({ glob, prefix }: Pattern, bytes: Uint8Array, from: number, to: number): boolean {
  // The glob matcher gives up on a very long prefix, and old log entries must keep that result.
  if (prefix === undefined || prefix.length >= limits.globStepsMax) return glob.matches(bytes, from, to);
  if (prefix.length > to - from) return false;
  for (let i = 0; i < prefix.length; i++) if (prefix[i] !== bytes[from + i]) return false;
  return true;
}

function keyAfter(key: Buffer): Buffer {
  return Buffer.concat([key, Buffer.alloc(1)]);
}

/** The longest prefix that all keys of a range share. */
function sharedPrefix({ from, to }: KeyRange): Buffer {
  let length = 0;
  if (to !== undefined) {
    while (length < from.length && from[length] === to[length]) length++;
    // The end is exclusive: all keys from "app/x" up to "app0" start with "app/".
    const endsPrefix = to.length === length + 1 && from[length] === to[length]! - 1;
    if (!endsPrefix) return from.subarray(0, length);
    length++;
  }
  while (from[length] === 255) length++;
  return from.subarray(0, length);
}
