import { finishDump } from "../../../src/rdb/dump.ts";
import { moduleId, partKinds } from "../../../src/rdb/module-parts.ts";
import { Output } from "../../../src/rdb/output.ts";
import { valueTypes } from "../../../src/rdb/value.ts";
import { redis8Version } from "../../../src/rdb/version.ts";

/** A part of a module value: a string, an unsigned integer, or raw bytes that include the part's kind. */
export type Part = Buffer | number | { readonly raw: Buffer };

export function hex(text: string): Buffer {
  return Buffer.from(text.replaceAll(" ", ""), "hex");
}

/** Encodes a module value without its type code. */
export function moduleValue(version: number, parts: readonly Part[], name = "ReJSON-RL"): Buffer {
  const out = new Output();
  const raw = (bytes: Buffer): void => out.raw(bytes, 0, bytes.length);
  raw(moduleId(name, version));
  for (const part of parts) {
    if (typeof part === "number") {
      out.length(partKinds.unsigned);
      out.length(part);
    } else if (Buffer.isBuffer(part)) {
      out.length(partKinds.string);
      out.text(part, 0, part.length);
    } else raw(part.raw);
  }
  out.length(partKinds.end);
  return out.take();
}

/** Returns the DUMP payload of an encoded module value, with the footer of Redis 8.8. */
export function moduleDump(value: Buffer): Buffer {
  const out = new Output();
  out.byte(valueTypes.module);
  out.raw(value, 0, value.length);
  return finishDump(out, redis8Version);
}
