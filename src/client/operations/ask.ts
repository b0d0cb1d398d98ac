import type { Reply } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import type { Lane } from "../connection/lane.ts";
import { Call } from "./pending-request.ts";

/**
 * Sends an internal command, such as a status query, over a shared connection. Rejects with `ConnectionError`
 * and does not retry.
 */
export function ask(lane: Lane, words: readonly RequestArgument[]): Promise<Reply> {
  return new Promise((resolve, reject) => lane.send(new Call(words, "text", resolve, reject)));
}
