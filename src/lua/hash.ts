import { identityOf } from "./identity.ts";
import type { Value } from "./value.ts";

/** The Lua 5.1 string hash, which samples at most 32 bytes. */
export function hashText(text: string): number {
  const { length } = text;
  const step = (length >> 5) + 1;
  let hash = length;
  for (let at = length; at >= step; at -= step)
    hash ^= ((hash << 5) + (hash >>> 2) + text.charCodeAt(at - 1)) | 0;
  return hash;
}

const double = new Float64Array(1);
const halves = new Uint32Array(double.buffer);

/**
 * Returns the key's main position (preferred slot) in a Lua 5.1 hash table. `size` is the number of slots, a
 * power of two.
 */
export function mainPosition(key: Value, size: number): number {
  if (typeof key === "string") return hashText(key) & (size - 1);
  if (typeof key === "boolean") return Number(key) & (size - 1);
  if (typeof key !== "number") return identityOf(key) % ((size - 1) | 1);
  if (key === 0) return 0;
  double[0] = key;
  return ((halves[0]! + halves[1]!) >>> 0) % ((size - 1) | 1);
}
