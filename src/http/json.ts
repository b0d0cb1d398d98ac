import { isUtf8 } from "node:buffer";
import { type Reply, ReplyError, Verbatim } from "../protocol/reply.ts";
import type { Text, Value } from "./api.ts";

/** Converts a reply to its JSON representation. */
export function jsonOf(reply: Reply): Value {
  if (Buffer.isBuffer(reply)) return isUtf8(reply) ? reply.toString() : { base64: reply.toString("base64") };
  if (reply instanceof ReplyError) return { error: reply.message };
  if (reply instanceof Verbatim) return reply.text;
  if (typeof reply === "bigint") return `${reply}`;
  // JSON cannot represent infinity or NaN.
  if (typeof reply === "number" && !Number.isFinite(reply))
    return reply > 0 ? "inf" : reply < 0 ? "-inf" : "nan";
  if (reply instanceof Map) return { pairs: [...reply].map(([key, value]) => [jsonOf(key), jsonOf(value)]) };
  if (reply instanceof Set || Array.isArray(reply)) return [...(reply as Iterable<Reply>)].map(jsonOf);
  return reply as null | boolean | number | string;
}

/** Like `jsonOf`, but distinguishes bulk strings from the other replies that JSON represents as strings. */
export function consoleJsonOf(reply: Reply): Value {
  if (reply instanceof Map)
    return { pairs: [...reply].map(([key, value]) => [consoleJsonOf(key), consoleJsonOf(value)]) };
  if (reply instanceof Set || Array.isArray(reply)) return [...(reply as Iterable<Reply>)].map(consoleJsonOf);
  const value = jsonOf(reply);
  if (typeof value !== "string" || Buffer.isBuffer(reply)) return value;
  const type = typeof reply === "bigint" ? "(integer) " : typeof reply === "number" ? "(double) " : "";
  return { literal: type + value };
}

export function isText(value: unknown): value is Text {
  return typeof value === "string" || (isObject(value) && typeof value.base64 === "string");
}

export function bytesOf(text: Text): Buffer {
  return typeof text === "string" ? Buffer.from(text) : Buffer.from(text.base64, "base64");
}

export function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null;
}
