import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import type { Waiter } from "./waiter.ts";
import type { Reserved, Served } from "./waiter-state.ts";

/**
 * Delivers the outcomes of waiters (blocked commands, such as BLPOP) to this member's clients. It is called
 * for every waiter, even one whose client is connected to another member.
 */
export interface Callers {
  /** Returns the writer for the reply that a waiter is about to get. */
  outOf(waiter: Waiter): ReplyWriter;
  /** Called when the waiter's reply is complete. */
  answered(waiter: Waiter): void;
  /** Called when a waiter was removed without a reply, because its member or client seemed to be gone. */
  removed(waiter: Waiter): void;
  /** Called when a waiter was removed without a reply, because a split is moving its keys. */
  dismissed(waiter: Waiter, error: string): void;
  /** Called when a waiter has received an offer, which its member must confirm. */
  offered(waiter: Waiter<Reserved | Served>): void;
}

const nowhere: ReplyWriter = new ReplyWriter();
nowhere.muted = true;

export const noCallers: Callers = {
  outOf: () => nowhere,
  answered() {},
  removed() {},
  dismissed() {},
  offered() {},
};
