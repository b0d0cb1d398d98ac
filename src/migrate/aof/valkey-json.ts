import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { hasRoundedNumber, roundedNumber } from "../rounding.ts";

type Execute = (words: readonly RequestArgument[]) => Reply;

/**
 * Replays a JSON command from Valkey's AOF. kvorum follows RedisJSON, so some results differ from those of
 * valkey-json. They are corrected if possible, and otherwise passed to `onDifference`.
 */
export function replayValkeyJson(
  name: string,
  words: readonly Buffer[],
  execute: Execute,
  onDifference: (reason: string, key: Buffer) => void,
): Reply {
  const [, key, path = Buffer.from("$")] = words;
  if (key === undefined) return execute(words);
  if ((name === "JSON.DEL" || name === "JSON.FORGET") && !/^[$.]?$/.test(String(path)))
    return deleteKeepingRoot(key, words, execute);
  const reply = execute(words);
  if (reply instanceof ReplyError) return reply;
  const isMultiple = name === "JSON.MSET";
  for (let at = 3; at < words.length; at += isMultiple ? 3 : 1)
    if (hasRoundedNumber(words[at]!)) onDifference(roundedNumber, isMultiple ? words[at - 2]! : key);
  // valkey-json also clears strings and booleans, and multiplies integers as doubles.
  if (
    (name === "JSON.CLEAR" && /string|boolean/.test(String(execute(["JSON.TYPE", key, path])))) ||
    (name === "JSON.NUMMULTBY" && /(?<![.\d])\d{16}/.test(String(reply)))
  )
    onDifference(`${name} can have another result in Valkey: execute BGREWRITEAOF, and import again`, key);
  return reply;
}

/** Executes a JSON.DEL within a document. valkey-json keeps the key if the document becomes empty. */
function deleteKeepingRoot(key: Buffer, words: readonly Buffer[], execute: Execute): Reply {
  const type = execute(["JSON.TYPE", key]);
  const deadline = Number(execute(["PEXPIRETIME", key]));
  const reply = execute(words);
  if (type === null || execute(["EXISTS", key]) === 1) return reply;
  execute(["JSON.SET", key, "$", String(type) === "array" ? "[]" : "{}"]);
  if (deadline > 0) execute(["PEXPIREAT", key, deadline]);
  return reply;
}
