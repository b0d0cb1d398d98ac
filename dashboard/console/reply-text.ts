import type { Value } from "../../src/http/api.ts";
import { bytesOf, decode, encode, hex } from "../parts/bytes.ts";

/** Formats a reply in the layout of redis-cli. `indent` precedes every line except the first. */
export function replyText(reply: Value, indent = ""): string {
  if (reply === null) return "(nil)";
  if (typeof reply === "boolean") return `(${reply})`;
  if (typeof reply === "number") return `(${Number.isInteger(reply) ? "integer" : "double"}) ${reply}`;
  if (typeof reply === "string" || "base64" in reply) return quoted(reply);
  if ("error" in reply) return `(error) ${reply.error}`;
  if ("literal" in reply) return reply.literal.replaceAll("\r", "").trimEnd();
  if (!("pairs" in reply)) return numbered(reply, ")", indent, replyText) || "(empty array)";
  const pair = ([name, value]: readonly [Value, Value], inner: string): string => {
    const text = replyText(value, inner);
    return `${replyText(name, inner)} =>${/^ *1[)#] /.test(text) ? `\n${inner}` : " "}${text}`;
  };
  return numbered(reply.pairs, "#", indent, pair) || "(empty hash)";
}

function numbered<T>(
  all: readonly T[],
  sign: string,
  indent: string,
  format: (one: T, inner: string) => string,
): string {
  const width = `${all.length}`.length;
  const inner = indent + " ".repeat(width + 2);
  return all
    .map((one, i) => `${`${i + 1}`.padStart(width)}${sign} ${format(one, inner)}`)
    .join(`\n${indent}`);
}

const escapes: Readonly<Record<string, string>> = {
  '"': '\\"',
  "\\": "\\\\",
  "\n": "\\n",
  "\r": "\\r",
  "\t": "\\t",
};

/** Quotes a string so that it can be typed back as an argument. */
function quoted(value: Value): string {
  const bytes = bytesOf(value);
  const text = decode(bytes)?.replace(/["\\\p{C}]/gu, (char) => escapes[char] ?? hex(encode(char), "\\x"));
  return `"${text ?? bytes.replace(/["\\]|[^ -~]/g, (byte) => escapes[byte] ?? hex(byte, "\\x"))}"`;
}
