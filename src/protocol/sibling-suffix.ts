import { keySlot } from "./key-slot.ts";

/**
 * Returns the suffix that names an auxiliary key of `key`, such as `:dead{mails}` for the key `mails` and the
 * role `dead`. The auxiliary key has the slot of `key`, so a script can use both in a sharded cluster. It also
 * begins with `key`, so the key prefix and the ACL pattern `~key*` cover it. All strings have one character per byte.
 */
export function siblingSuffixOf(key: string, role: string): string {
  const slot = slotOf(key);
  const hasSlot = (suffix: string): boolean => slotOf(key + suffix) === slot;
  // A brace in the role could form a hash tag.
  const plain = `:${role.replace(/[{}%]/g, encodeURIComponent)}`;
  const suffix = [plain, `${plain}{${key}}`].find(hasSlot);
  if (suffix !== undefined) return suffix;
  // A key with stray braces cannot be a hash tag. Finding a number with the same effect takes milliseconds.
  let number = 0;
  while (!hasSlot(`${plain}:${number}`)) number++;
  return `${plain}:${number}`;
}

function slotOf(key: string): number {
  const bytes = new Uint8Array(key.length);
  for (let i = 0; i < key.length; i++) bytes[i] = key.charCodeAt(i);
  return keySlot(bytes);
}
