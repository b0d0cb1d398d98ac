import { budget } from "./budget.ts";
import { identityOf } from "./identity.ts";
import type { Value } from "./value.ts";

/** The Lua 5.1 string hash. Redis applies it to all bytes, while plain Lua samples at most 32. */
export function hashText(text: string, readsAllBytes: boolean): number {
  const { length } = text;
  const step = readsAllBytes ? 1 : (length >> 5) + 1;
  let hash = length;
  for (let at = length; at >= step; at -= step)
    hash ^= ((hash << 5) + (hash >>> 2) + text.charCodeAt(at - 1)) | 0;
  return hash;
}

/** Returns the hash of a table key under the rules of the running script, and charges for it. */
export function hashKey(text: string): number {
  if (text.length < 32 || !budget.rules.hashesAllBytes) return hashText(text, false);
  // `bytes` is negative outside a script's budget. Such code does not run on every member, so it must not
  // change `longKeys`.
  if (text.length >= longKeyBytesMin && budget.bytes >= 0) return hashLongKey(text);
  budget.steps -= text.length;
  return hashText(text, true);
}

/** The long keys that the running script has used recently, by their sampled hash. Comparing is faster than hashing. */
const longKeys = new Map<number, { readonly text: string; readonly hash: number }>();
const longKeyBytesMin = 192;
/** Bounds the strings that `longKeys` keeps in memory, apart from the newest. */
const longKeysBytesMax = 4_194_304;
let longKeysBytes = 0;

function hashLongKey(text: string): number {
  const sample = hashText(text, false);
  const known = longKeys.get(sample);
  if (known?.text === text) return known.hash;
  if (longKeysBytes > longKeysBytesMax) forgetLongKeys();
  budget.steps -= 2 * text.length;
  const hash = hashText(text, true);
  longKeys.set(sample, { text, hash });
  longKeysBytes += text.length;
  return hash;
}

/** Call this when a script has ended. */
export function forgetLongKeys(): void {
  if (longKeysBytes > 0) longKeys.clear();
  longKeysBytes = 0;
}

const double = new Float64Array(1);
const halves = new Uint32Array(double.buffer);

/**
 * Returns the key's main position (preferred slot) in a Lua 5.1 hash table. `size` is the number of slots, a
 * power of two.
 */
export function mainPosition(key: Value, size: number): number {
  if (typeof key === "string") return hashKey(key) & (size - 1);
  if (typeof key === "boolean") return Number(key) & (size - 1);
  if (typeof key !== "number") return identityOf(key) % ((size - 1) | 1);
  if (key === 0) return 0;
  double[0] = key;
  return ((halves[0]! + halves[1]!) >>> 0) % ((size - 1) | 1);
}
