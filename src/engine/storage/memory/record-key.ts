import type { Span } from "../trees/item.ts";
import type { Arena } from "./arena.ts";
import { bytesOf, keyLength, keyStart, viewOfPage } from "./record.ts";

/** Points the span `into` at the key of a record, without copying it. */
export function readKeyOf(arena: Arena, handle: number, into: Span): Span {
  const start = keyStart(arena, handle);
  return into.set(bytesOf(arena, handle), start, start + keyLength(arena, handle), viewOfPage(arena, handle));
}
