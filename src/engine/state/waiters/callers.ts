import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import type { Waiter } from "./waiter.ts";

/**
 * The blocked clients that are connected to this member. The engine reports the outcome of every waiter here;
 * on other members the same happens without a client.
 */
export interface Callers {
  /** Returns the writer for the reply that a waiter is about to get. */
  outOf(waiter: Waiter): ReplyWriter;
  /** Called when the waiter's reply is complete. */
  answered(waiter: Waiter): void;
  /** The waiter was removed without a reply, since its member or its client seemed to be gone. */
  removed(waiter: Waiter): void;
}

const nowhere: ReplyWriter = new ReplyWriter();
nowhere.muted = true;

export const noCallers: Callers = { outOf: () => nowhere, answered() {}, removed() {} };
