import { isAnyArrayBuffer } from "node:util/types";
import type { Value } from "../client/api/commands.ts";

/**
 * Converts a raw item for storage: strings and numbers are stored as text, and buffers and their views as
 * bytes. Throws `TypeError` for anything else, which could not be read back unchanged.
 */
export function rawValueOf(value: unknown): Value {
  if (typeof value === "string" || typeof value === "number" || typeof value === "bigint") return value;
  if (ArrayBuffer.isView(value)) return Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  if (isAnyArrayBuffer(value)) return Buffer.from(value);
  const type = Object.prototype.toString.call(value).slice("[object ".length, -1);
  throw new TypeError(`a raw item must be a string, a number, an ArrayBuffer or a view of one, got ${type}`);
}
