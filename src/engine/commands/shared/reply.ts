import type { Int64 } from "../../../base/int64.ts";
import { limits } from "../../../base/limits.ts";
import { callWriter } from "../../executor/call-writer.ts";
import type { Execution } from "../../executor/execution.ts";
import { orMoreMemory } from "../../replicated-limits.ts";
import { bytesOf, valueLength, valueStart, viewOfPage } from "../../storage/memory/record.ts";
import { isChunked, stringLength } from "../../storage/trees/head.ts";
import type { Span } from "../../storage/trees/item.ts";
import { openString } from "../../structures/strings/string-reader.ts";

/** Writes a record's value as a bulk string. */
export function replyValue(x: Execution, handle: number): void {
  const { arena } = x.keyspace;
  if (isChunked(arena, handle)) {
    replyChunked(x, handle, 0, stringLength(arena, handle));
    return;
  }
  const start = valueStart(arena, handle);
  const length = valueLength(arena, handle);
  x.work += length;
  const bytes = bytesOf(arena, handle);
  if (length <= limits.wholeArgumentBytesMax)
    x.out.bulk(bytes, start, start + length, viewOfPage(arena, handle));
  else if (x.out.lend(bytes, start, start + length)) arena.lend(handle);
}

/** Writes bytes [from, to) of a chunked string as a bulk string. */
export function replyChunked(x: Execution, handle: number, from: number, to: number): void {
  x.work += to - from;
  const at = x.out.blankBulk(to - from);
  if (at >= 0) openString(x.keyspace, handle).copyTo(x.out.buffer, at, from, to);
}

/** Replies with an error and returns true if `bytes` of a chunked string are too many for a reply or a Lua string. */
export function refusesReply({ state, out, command }: Execution, bytes: number): boolean {
  const isInScript = out === callWriter;
  const bytesMax = Math.min(state.limits.mgetBytesMax, isInScript ? limits.valueBytesMax : bytes);
  if (bytes <= bytesMax) return false;
  const advice = isInScript ? "" : orMoreMemory(state.limits, "mgetBytesMax");
  out.error(
    `TOO_LARGE ${command.name.toUpperCase()} would return ${bytes} bytes, the limit is ${bytesMax}: read the string in parts with GETRANGE${advice}`,
  );
  return true;
}

/** Writes a record's value as a bulk string, or null if `handle` is 0. */
export function replyValueOrNull(x: Execution, handle: number): void {
  if (handle === 0) x.out.null();
  else replyValue(x, handle);
}

export function replyInteger(x: Execution, value: Int64): void {
  if (typeof value === "number") x.out.integer(value);
  else x.out.bigInteger(value);
}

/** Writes an element as a bulk string. */
export function replySpan({ out }: Execution, { bytes, from, to, view }: Span): void {
  out.bulk(bytes, from, to, view);
}
