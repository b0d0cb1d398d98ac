import { limits } from "../../base/limits.ts";
import { commandsById } from "../../engine/commands/index.ts";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import { commandOf } from "../../protocol/commands/table.ts";
import { ReplyDecoder } from "../../protocol/reply-decoder.ts";

/** Whether `giveBack` can undo a blocking command. */
export function canGiveBack(waiting: Arguments): boolean {
  return typeof commandsById[commandOf(waiting).id]?.giveBack === "function";
}

/**
 * Returns the commands that restore the elements popped for a blocked client that has since disconnected.
 * `reply` is the RESP2 reply that the client would have received. Returns none if nothing was popped or
 * nothing is lost, as with BLMOVE, which moved the element to another list.
 */
export function giveBack(waiting: Arguments, reply: Buffer): Arguments[] {
  const restore = commandsById[commandOf(waiting).id]?.giveBack;
  if (typeof restore !== "function") return [];
  const decoder = new ReplyDecoder("bytes");
  decoder.push(reply);
  decoder.next();
  const { value } = decoder;
  if (!Array.isArray(value)) return [];
  const [key, ...popped] = value as [Buffer, ...unknown[]];
  const parts = Array.isArray(popped[0]) ? partsFromLast(popped[0]).map((part) => [part]) : [popped];
  return parts.map((part) =>
    encodeArguments(
      restore(key, part, waiting).map((arg) => (typeof arg === "string" ? Buffer.from(arg) : arg)),
    ),
  );
}

/**
 * Splits the elements of BLMPOP, or the pairs of BZMPOP, into parts that each fit into one command. The part
 * that was popped last comes first, so that pushing them restores the order of a list.
 */
function partsFromLast(elements: readonly (Buffer | [Buffer, Buffer])[]): unknown[][] {
  const parts: unknown[][] = [];
  let bytes = Number.POSITIVE_INFINITY;
  for (const element of elements) {
    const { length } = Array.isArray(element) ? element[0] : element;
    bytes += length;
    if (bytes > limits.elementBytesAtOnce || parts.at(-1)!.length === limits.elementsAtOnce) {
      parts.push([]);
      bytes = length;
    }
    parts.at(-1)!.push(element);
  }
  return parts.reverse();
}
