import { commandsById } from "../../engine/commands/index.ts";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import { commandOf } from "../../protocol/commands/table.ts";
import { ReplyDecoder } from "../../protocol/reply-decoder.ts";

/**
 * Returns the command that restores the elements popped for a blocked client that has since disconnected.
 * `reply` is the RESP2 reply that the client would have received. Returns undefined if nothing was popped or
 * nothing is lost, as with BLMOVE, which moved the element to another list.
 */
export function giveBack(waiting: Arguments, reply: Buffer): Arguments | undefined {
  const restore = commandsById[commandOf(waiting).id]?.giveBack;
  if (typeof restore !== "function") return undefined;
  const decoder = new ReplyDecoder("bytes");
  decoder.push(reply);
  decoder.next();
  const { value } = decoder;
  if (!Array.isArray(value)) return undefined;
  const [key, ...popped] = value as [Buffer, ...unknown[]];
  return encodeArguments(
    restore(key, popped, waiting).map((arg) => (typeof arg === "string" ? Buffer.from(arg) : arg)),
  );
}
