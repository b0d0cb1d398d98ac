import { limits } from "../base/limits.ts";
import { keySlot } from "./key-slot.ts";
import { siblingSuffixOf } from "./sibling-suffix.ts";

const role = "kvorum-import";
const marker = Buffer.from(`:${role}:`, "latin1");
/** The length of an ID in hexadecimal digits. A user's own key, such as `jobs:kvorum-import:done`, has no such ID. */
export const stagingIdLength = 16;

/**
 * Returns the name of the staging key in which an import builds the value of `key`. It has the slot of `key`, and begins
 * with `key` unless that is too long. `id` must be random. All strings have one character per byte.
 */
export function stagingNameOf(key: string, id: string): string {
  const name = key + siblingSuffixOf(key, `${role}:${id}`);
  if (name.length <= limits.keyBytesMax) return name;
  const slot = keySlot(Buffer.from(key, "latin1"));
  let tag = 0;
  while (keySlot(Buffer.from(String(tag), "latin1")) !== slot) tag++;
  return stagingNameOf(`{${tag}}`, id);
}

/** Whether bytes[from, to) is the name of a staging key. Exports, imports and search indexes omit such keys. */
export function isStagingName(bytes: Uint8Array, from: number, to: number): boolean {
  for (let at = from; at + marker.length + stagingIdLength <= to; at++) {
    let matched = 0;
    while (matched < marker.length && bytes[at + matched] === marker[matched]) matched++;
    const idAt = at + marker.length;
    if (matched === marker.length && bytes.subarray(idAt, idAt + stagingIdLength).every(isHexDigit))
      return true;
  }
  return false;
}

function isHexDigit(byte: number): boolean {
  return (byte >= 0x30 && byte <= 0x39) || (byte >= 0x61 && byte <= 0x66);
}
