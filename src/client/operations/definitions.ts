import { isUint8Array } from "node:util/types";
import type { Command as Row } from "../../protocol/commands/definition.ts";
import { commandNamed } from "../../protocol/commands/named.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";

/**
 * Determines where an operation is sent and whether it can be retried:
 * - "read": to any node.
 * - "write": to the leader, with a session sequence number that makes retries safe.
 * - "plain": to the leader, without a sequence number.
 * - "harmless": like "plain", but safe to send any number of times.
 */
export type OperationKind = "read" | "write" | "plain" | "harmless";

/** Returns the definition of the command or subcommand in `words`; undefined if it is unknown. */
export function definitionOf(words: readonly RequestArgument[]): Row | undefined {
  const top = commandNamed(lower(words[0]));
  if (top === undefined || top.children.length === 0) return top;
  return commandNamed(`${top.name}|${lower(words[1])}`) ?? top;
}

/** Returns the index of a command's first key or shard channel, or 0 if it has none. */
export function firstKeyAt(definition: Row, words: readonly RequestArgument[]): number {
  const { firstKey, keyCount, keysAfter, hasKeysOption } = definition;
  if (keysAfter !== undefined)
    return (
      1 + words.findIndex((word, i) => i >= keysAfter.from && lower(word) === keysAfter.word.toLowerCase())
    );
  if (hasKeysOption && words.slice(6).some((word) => lower(word) === "keys") && lower(words[firstKey]) === "")
    return words.length - 1;
  return firstKey === 0 && keyCount !== undefined && Number(lower(words[keyCount])) > 0
    ? keyCount + 1
    : firstKey;
}

export function lower(word: RequestArgument | undefined): string {
  return isUint8Array(word) ? Buffer.from(word).toString().toLowerCase() : String(word).toLowerCase();
}
