import type { Int64 } from "../../../base/int64.ts";
import { limits } from "../../../base/limits.ts";
import type { Execution } from "../../executor/execution.ts";
import { bytesOf, valueLength, valueStart, viewOfPage } from "../../storage/memory/record.ts";
import type { Span } from "../../storage/trees/item.ts";

/** Writes a record's value as a bulk string. */
export function replyValue(x: Execution, handle: number): void {
  const { arena } = x.keyspace;
  const start = valueStart(arena, handle);
  const length = valueLength(arena, handle);
  x.work += length;
  const bytes = bytesOf(arena, handle);
  if (length <= limits.wholeArgumentBytesMax)
    x.out.bulk(bytes, start, start + length, viewOfPage(arena, handle));
  else if (x.out.lend(bytes, start, start + length)) arena.lend(handle);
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
