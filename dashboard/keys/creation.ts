import type { Bytes } from "../parts/bytes.ts";
import { kinds } from "./kinds.ts";
import { documentType } from "./types.tsx";
import { hasType, type Write } from "./writes.ts";

/** Returns the write that creates a key with its first content, unless the key exists. */
export function creationOf(type: string, key: Bytes, cells: readonly Bytes[]): Write {
  const conflict = "This key already exists, so nothing was saved.";
  if (type === "string") return { words: ["SET", key, ...cells, "NX"], ifNone: "changed", conflict };
  if (type === documentType)
    return { words: ["JSON.SET", key, "$", ...cells, "NX"], ifNone: "changed", conflict };
  // A hash needs no check, which would need more permissions.
  const check = type === "hash" ? {} : { check: hasType(key, "none") };
  return { words: kinds[type]!.create(key, cells), ...check, ifNone: "changed", conflict };
}
