import { ConnectionError } from "../client/errors.ts";
import { commandNamed } from "../protocol/commands/table.ts";
import { upper } from "./shell/words.ts";

/**
 * Throws for commands that produce no reply or a stream of replies, such as SUBSCRIBE. The shell expects
 * exactly one reply per command.
 */
export function refuseStreams(words: readonly Buffer[]): void {
  const [name, second, third] = words.slice(0, 3).map(upper);
  const isStream =
    commandNamed(name?.toLowerCase() ?? "")?.hasManyReplies === true || name === "SYNC" || name === "PSYNC";
  const isMute = name === "CLIENT" && second === "REPLY" && third !== "ON";
  if (!isStream && !isMute) return;
  throw new ConnectionError(
    "REFUSED",
    `${isMute ? "CLIENT REPLY" : name} is not supported in this shell, which expects one reply per command`,
  );
}
