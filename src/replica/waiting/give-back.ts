import { commandsById } from "../../engine/commands/index.ts";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import { commandOf } from "../../protocol/commands/table.ts";
import { ReplyDecoder } from "../../protocol/reply-decoder.ts";

/**
 * The command that puts back what was taken for a client that has disconnected meanwhile. `reply` is the reply that it would have
 * got, in RESP2. Undefined: nothing was taken, or nothing is lost, since BLMOVE has put it into another list.
 */
export function giveBack(waiting: Arguments, reply: Buffer): Arguments | undefined {
  const restore = commandsById[commandOf(waiting).id]?.giveBack;
  if (typeof restore !== "function") return undefined;
  const decoder = new ReplyDecoder("bytes");
  decoder.push(reply);
  decoder.next();
  const { value } = decoder;
  if (!Array.isArray(value)) return undefined;
  const [key, ...taken] = value as [Buffer, ...unknown[]];
  return encodeArguments(
    restore(key, taken, waiting).map((word) => (typeof word === "string" ? Buffer.from(word) : word)),
  );
}
