import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import type { Waiter } from "./waiter.ts";

/**
 * Delivers the outcomes of blocked commands to this member's clients. Every member reports every outcome
 * here, even if the client is connected to another member.
 */
export interface Callers {
  /** Returns the writer for the reply that a waiter is about to get. */
  outOf(waiter: Waiter): ReplyWriter;
  /** Called when the waiter's reply is complete. */
  answered(waiter: Waiter): void;
  /** Called when a waiter was removed without a reply, because its member or client seemed to be gone. */
  removed(waiter: Waiter): void;
}

const nowhere: ReplyWriter = new ReplyWriter();
nowhere.muted = true;

export const noCallers: Callers = { outOf: () => nowhere, answered() {}, removed() {} };
