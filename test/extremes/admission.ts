import { limits } from "../../src/base/limits.ts";
import { encodeArguments, encodeTransaction } from "../../src/engine/executor/transaction.ts";
import { Arguments } from "../../src/protocol/arguments.ts";
import { arityFits, commandOf } from "../../src/protocol/commands/table.ts";
import { hasLongKey } from "../../src/server/connection/request-limits.ts";
import type { Step } from "./step.ts";

/** Encodes a step as the request that the engine receives. Returns undefined if a server rejects it before that. */
export function admit({ commands, isMulti }: Step): Arguments | undefined {
  const requests = commands.map((words) => encodeArguments(words.map((word) => Buffer.from(word, "latin1"))));
  if (!requests.every(isAccepted)) return undefined;
  if (!isMulti) return requests[0];
  if (requests.some((args) => commandOf(args).flags.includes("no_multi"))) return undefined;
  const queued = requests.map(({ bytes, from, to }) => ({ db: 0, bytes: bytes.subarray(from, to) }));
  const transaction = encodeTransaction([], queued);
  return transaction.to <= limits.transactionBytesMax ? transaction : undefined;
}

function isAccepted(args: Arguments): boolean {
  const command = commandOf(args);
  if (!arityFits(command, args.count) || args.count > limits.argumentsMax || args.to > limits.commandBytesMax)
    return false;
  const innerAt = command.fullName === "kvorum|wait" ? 4 : command.wrappedCommandAt;
  if (innerAt !== undefined) {
    const inner = new Arguments();
    inner.takeRest(args, innerAt);
    return isAccepted(inner);
  }
  return !(command.isWrite && hasLongKey(command, args));
}
