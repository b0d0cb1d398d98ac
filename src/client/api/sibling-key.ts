import { siblingSuffixOf } from "../../protocol/sibling-suffix.ts";
import type { Key } from "./commands.ts";
import { prefixed } from "./prefix.ts";

/** Returns the suffix that names an auxiliary key with the slot of `key`, such as `:dead{mails}` for the role `dead`. */
export function siblingSuffix(key: Key, role: string): Key {
  const bytesOf = (text: Key): string => Buffer.from(text).toString("latin1");
  const suffix = Buffer.from(siblingSuffixOf(bytesOf(key), bytesOf(role)), "latin1");
  return typeof key === "string" ? suffix.toString() : suffix;
}

/** Returns the auxiliary key of `key` that `siblingSuffix` names. */
export function siblingKey(key: Key, role: string): Key {
  return prefixed(key, siblingSuffix(key, role));
}
