import { type Reply, ReplyError, Verbatim } from "../../protocol/reply.ts";

/**
 * Formats a reply as one line of JSON. A map becomes an object if all its keys are text, otherwise a list of
 * pairs. Bytes that are not UTF-8 become { "base64": … }, errors become { "error": … }, and infinity and NaN
 * become strings.
 */
export function json(reply: Reply): string {
  if (Buffer.isBuffer(reply)) return bulk(reply);
  if (Array.isArray(reply) || reply instanceof Set) return list([...(reply as Iterable<Reply>)].map(json));
  if (reply instanceof Map) return map([...reply]);
  if (reply instanceof ReplyError) return JSON.stringify({ error: reply.message });
  if (reply instanceof Verbatim) return JSON.stringify(reply.text);
  if (typeof reply === "bigint") return String(reply);
  if (typeof reply === "number" && !Number.isFinite(reply)) return JSON.stringify(String(reply));
  return JSON.stringify(reply);
}

function bulk(bytes: Buffer): string {
  const text = bytes.toString("utf8");
  return JSON.stringify(Buffer.from(text).equals(bytes) ? text : { base64: bytes.toString("base64") });
}

function list(items: readonly string[]): string {
  return `[${items.join(",")}]`;
}

function map(pairs: readonly [Reply, Reply][]): string {
  const keys = pairs.map(([key]) => json(key));
  const isObject = keys.every((key) => key.startsWith('"'));
  if (!isObject) return list(pairs.map(([key, value]) => list([json(key), json(value)])));
  return `{${pairs.map(([, value], i) => `${keys[i]}:${json(value)}`).join(",")}}`;
}
