import { streamIdBytes } from "../../base/stream-id.ts";
import type { RdbInput, Steps } from "../../rdb/input.ts";
import { readModuleId, skipModuleParts } from "../../rdb/module-parts.ts";
import type { Output } from "../../rdb/output.ts";
import { valueTypes as types } from "../../rdb/value.ts";

/** The parts of an encoded value. A number stands for that many bytes, and a nested layout for a count and its repetitions. */
export type Layout = readonly ("string" | "length" | number | Layout)[];

const id: Layout = ["length", "length"];
/** The nodes, the length, the last, first and largest deleted ID, and the number of added entries. */
const entries: Layout = [["string", "string"], "length", ...id, ...id, ...id, "length"];
/** The name, the last ID, the number of read entries, and the pending entries. */
const group: Layout = ["string", ...id, "length", [streamIdBytes + 8, "length"]];
const pendingIds: Layout = [streamIdBytes];
const idempotency: Layout = ["length", "length", ["string", ["string", ...id]], "length", "length"];

/** The encodings that members use in a file without hash field TTLs, by type code. */
export const plainLayouts: ReadonlyMap<number, Layout> = new Map<number, Layout>([
  [types.string, ["string"]],
  [types.list, [["string"]]],
  [types.set, [["string"]]],
  [types.setIntset, ["string"]],
  [types.hash, [["string", "string"]]],
  [types.zset, [["string", 8]]],
  [types.stream2, [...entries, [...group, ["string", 8, pendingIds]]]],
  [types.stream5, [...entries, [...group, ["string", 16, pendingIds], pendingIds], ...idempotency]],
]);

/** The encodings that members use in a file with hash field TTLs, by type code. */
export const allLayouts: ReadonlyMap<number, Layout> = new Map<number, Layout>([
  ...plainLayouts,
  [types.listNodes, [["length", "string"]]],
  [types.setListpack, ["string"]],
  [types.hashListpack, ["string"]],
  [types.zsetListpack, ["string"]],
  [types.expiringHash, [8, ["length", "string", "string"]]],
]);

/** Copies a value without decoding it, and buffers only one string at a time. */
export function* copyValue(input: RdbInput, layout: Layout, out: Output, count = 1): Steps {
  let from = input.at;
  for (let left = count; left > 0; left--)
    for (let i = 0; i < layout.length; i++) {
      const part = layout[i]!;
      while (!isBuffered(input, part)) {
        out.raw(input.bytes, from, input.at);
        yield;
        from = input.at;
      }
      if (part === "string") input.skipText();
      else if (part === "length") input.length();
      else if (typeof part === "number") input.at += part;
      else {
        const repetitions = input.length();
        out.raw(input.bytes, from, input.at);
        yield* copyValue(input, part, out, repetitions);
        from = input.at;
      }
    }
  out.raw(input.bytes, from, input.at);
}

function isBuffered(input: RdbInput, part: Layout[number]): boolean {
  if (part === "string") return input.hasTexts(1);
  return typeof part === "number" ? input.hasBytes(part) : input.hasLength();
}

/** Copies the value of a module without decoding it. Returns the name of the module's type. */
export function* copyModuleValue(input: RdbInput, out: Output): Steps<string> {
  const steps = skipModuleValue(input);
  for (;;) {
    const from = input.at;
    const { done, value } = steps.next();
    out.raw(input.bytes, from, input.at);
    if (done) return value;
    yield;
  }
}

function* skipModuleValue(input: RdbInput): Steps<string> {
  const { name } = yield* readModuleId(input);
  yield* skipModuleParts(input, `a value of the module ${name}`);
  return name;
}
