import { isUint8Array } from "node:util/types";
import { keySlot } from "../../protocol/key-slot.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { definitionOf, firstKeyAt } from "../operations/definitions.ts";

/** The slot by which commands without keys are routed. The home shard always owns it. */
export const homeSlot = 0;

/** Holds a short key while it is hashed, to avoid an allocation for each command. */
const scratch = Buffer.allocUnsafeSlow(1024);

export function slotOfKey(key: RequestArgument): number {
  if (isUint8Array(key)) return keySlot(Buffer.from(key.buffer, key.byteOffset, key.length));
  const text = String(key);
  // A UTF-16 code unit takes at most three bytes in UTF-8.
  return 3 * text.length <= scratch.length
    ? keySlot(scratch, 0, scratch.write(text))
    : keySlot(Buffer.from(text));
}

/**
 * Returns the slot of a command's first key or shard channel, or undefined if it has none. Only database 0 is
 * split, so the keys of other databases have `homeSlot`.
 */
export function slotOfCommand(words: readonly RequestArgument[], database: number): number | undefined {
  const definition = definitionOf(words);
  if (definition === undefined) return undefined;
  const { wrappedCommandAt, publishes } = definition;
  if (wrappedCommandAt !== undefined) return slotOfCommand(words.slice(wrappedCommandAt), database);
  const at = firstKeyAt(definition, words);
  const key = at === 0 ? undefined : words[at];
  if (key === undefined) return undefined;
  return database === 0 || publishes === "shard" ? slotOfKey(key) : homeSlot;
}

export function firstKeyOf(words: readonly RequestArgument[]): RequestArgument | undefined {
  const definition = definitionOf(words);
  const at = definition === undefined ? 0 : firstKeyAt(definition, words);
  return at === 0 ? undefined : words[at];
}

/** Returns a key that hashes to `slot`. It takes a few milliseconds, except for `homeSlot`. */
export function keyInSlot(slot: number): string {
  if (slot === homeSlot) return "";
  let number = 0;
  while (slotOfKey(number) !== slot) number++;
  return String(number);
}
