import type { Engine } from "../../src/engine/engine.ts";
import { encodeArguments } from "../../src/engine/executor/transaction.ts";
import { commandOf } from "../../src/protocol/commands/table.ts";
import type { Reply } from "../../src/protocol/reply.ts";
import { ReplyDecoder } from "../../src/protocol/reply-decoder.ts";
import { ReplyWriter } from "../../src/protocol/reply-writer.ts";

/** Executes a read directly on a node's engine and returns the decoded RESP2 reply. */
export function askEngine(engine: Engine, ...words: readonly string[]): Reply {
  const args = encodeArguments(words.map((word) => Buffer.from(word)));
  const out = new ReplyWriter();
  const slice = engine.executor.read(commandOf(args), args, 0, out, engine.now);
  if (typeof slice === "function") while (!slice());
  const decoder = new ReplyDecoder("text");
  decoder.push(out.buffer, out.length);
  decoder.next();
  return decoder.value;
}

/** Returns the elements of a list on a node. */
export function entriesOf(engine: Engine, key: string): readonly string[] {
  return askEngine(engine, "LRANGE", key, "0", "-1") as readonly string[];
}
