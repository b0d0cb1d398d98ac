import { encodeArguments } from "../../engine/executor/transaction.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import { commandOf } from "../../protocol/commands/table.ts";
import { ReplyDecoder } from "../../protocol/reply-decoder.ts";

/**
 * The command that puts back what was taken for a client that has disconnected meanwhile. `reply` is the reply that it would have
 * got, in RESP2. Undefined: nothing was taken, or nothing is lost, since BLMOVE has put it into another list.
 */
export function giveBack(waiting: Arguments, reply: Buffer): Arguments | undefined {
  const decoder = new ReplyDecoder("bytes");
  decoder.push(reply);
  decoder.next();
  const { value } = decoder;
  if (!Array.isArray(value)) return undefined;
  const [key, ...taken] = value as [Buffer, ...unknown[]];
  const elements = taken.flat() as Buffer[];
  switch (commandOf(waiting).name) {
    case "blpop":
      return words("LPUSH", key, ...elements);
    case "brpop":
      return words("RPUSH", key, ...elements);
    case "blmpop": {
      const isLeft = waiting.is(3 + Number(waiting.text(2)), "left");
      return words(isLeft ? "LPUSH" : "RPUSH", key, ...elements.reverse());
    }
    case "bzpopmin":
    case "bzpopmax":
      return words("ZADD", key, "NX", elements[1]!, elements[0]!);
    case "bzmpop": {
      const pairs = (taken[0] as [Buffer, Buffer][]).flatMap(([member, score]) => [score, member]);
      return words("ZADD", key, "NX", ...pairs);
    }
    default:
      return undefined;
  }
}

function words(...parts: readonly (string | Buffer)[]): Arguments {
  return encodeArguments(parts.map((part) => (typeof part === "string" ? Buffer.from(part) : part)));
}
