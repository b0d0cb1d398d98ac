import { ConnectionError } from "../../client/errors.ts";
import { commandNamed } from "../../protocol/commands/named.ts";
import { upper } from "./words.ts";

/** Whether a command starts or changes a stream of messages: MONITOR, SUBSCRIBE, UNSUBSCRIBE and their variants. */
export function isStreamCommand(words: readonly Buffer[]): boolean {
  return commandNamed(upper(words[0]).toLowerCase())?.hasManyReplies === true;
}

/** Throws for a command after which replies could no longer be matched with their commands. */
export function refuseUnsupported(words: readonly Buffer[], isInTransaction: boolean = false): void {
  const [name, second, third] = words.slice(0, 3).map(upper);
  if (isInTransaction && isStreamCommand(words))
    throw new ConnectionError(
      "REFUSED",
      `${name} cannot be used in a transaction: send EXEC or DISCARD first`,
    );
  const isMute = name === "CLIENT" && second === "REPLY" && third !== "ON";
  if (!isMute && name !== "SYNC" && name !== "PSYNC") return;
  throw new ConnectionError(
    "REFUSED",
    `${isMute ? "CLIENT REPLY" : name} is not supported in this shell, which expects one reply per command`,
  );
}
