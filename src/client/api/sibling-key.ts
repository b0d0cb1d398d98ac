import { slotOfKey } from "../cluster/slots.ts";
import type { Key } from "./commands.ts";
import { prefixed } from "./prefix.ts";

/**
 * Returns the suffix that names an auxiliary key of `key`, such as `:dead{mails}` for the key `mails` and the
 * role `dead`. The auxiliary key has the slot of `key`, so a script can use both in a sharded cluster. It also
 * begins with `key`, so the key prefix and the ACL pattern `~key*` cover it.
 */
export function siblingSuffix(key: Key, role: string): Key {
  const slot = slotOfKey(key);
  const hasSlot = (suffix: Key): boolean => slotOfKey(prefixed(key, suffix)) === slot;
  // A brace in the role could form a hash tag.
  const plain = `:${role.replace(/[{}%]/g, encodeURIComponent)}`;
  const suffix = [plain, prefixed(prefixed(`${plain}{`, key), "}")].find(hasSlot);
  if (suffix !== undefined) return suffix;
  // A key with stray braces cannot be a hash tag. Finding a number with the same effect takes milliseconds.
  let number = 0;
  while (!hasSlot(`${plain}:${number}`)) number++;
  return `${plain}:${number}`;
}

/** Returns the auxiliary key of `key` that `siblingSuffix` names. */
export function siblingKey(key: Key, role: string): Key {
  return prefixed(key, siblingSuffix(key, role));
}
