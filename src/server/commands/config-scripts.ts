import type { Arguments } from "../../protocol/arguments.ts";
import { ReplyError } from "../../protocol/reply.ts";
import { commandNamed } from "../../protocol/spec/table.ts";
import type { ClientContext } from "../context.ts";
import type { Parameter } from "./config-parameters.ts";
import { readNumber } from "./config-values.ts";
import { writerFor } from "./write-for-client.ts";

const names: readonly string[] = ["busy-reply-threshold", "lua-time-limit"];

/** How long scripts may take, under both of Redis' names. It is state of the cluster: `setThroughLog` changes it. */
export const scriptParameters: readonly Parameter[] = names.map((name) => ({
  name,
  read: ({ replica }) => String(replica.store.scripting.limitMs),
  change: (text) => {
    const reading = readNumber(text, 0, Number.MAX_SAFE_INTEGER);
    return "problem" in reading ? reading.problem : () => {};
  },
}));

/**
 * Writes to the log what a CONFIG SET with valid values says about scripts, if anything. Then calls `finish`, which sets the other
 * parameters and answers. If the write fails, the client gets its error.
 */
export function setThroughLog(
  client: ClientContext,
  args: Arguments,
  finish: (args: Arguments) => void,
): void {
  let ms: Buffer | undefined;
  for (let i = 2; i < args.count; i += 2)
    if (names.includes(args.text(i).toLowerCase())) ms = args.copyOf(i + 1);
  if (ms === undefined) finish(args);
  else if (!client.mayAnswerLater)
    client.out.error(`ERR ${names[0]} cannot be set inside a transaction: send it alone`);
  else {
    const kept = args.copy();
    const written = writerFor(client)(setTime, [ms]).then((reply) => {
      if (reply instanceof ReplyError) throw new Error(reply.message);
    });
    client.late.when(written, (failure) =>
      failure === undefined ? finish(kept) : client.out.error(failure.message),
    );
  }
}

const setTime = commandNamed("kvorum|scripttime")!;
