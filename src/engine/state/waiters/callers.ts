import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import type { Waiter } from "./waiter.ts";

/**
 * The clients whose commands wait, as far as they are connected to this member. The engine tells it what becomes of each waiter;
 * on other members the same happens without a client.
 */
export interface Callers {
  /** A waiter is about to get its reply. Returns where that is written. */
  outOf(waiter: Waiter): ReplyWriter;
  /** The reply is complete. */
  answered(waiter: Waiter): void;
  /** The waiter was removed without a reply, since its member or its client seemed to be gone. */
  removed(waiter: Waiter): void;
}

const nowhere: ReplyWriter = new ReplyWriter();
nowhere.muted = true;

export const noCallers: Callers = { outOf: () => nowhere, answered() {}, removed() {} };
