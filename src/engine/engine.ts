import { endScratchTracking } from "../base/memory/scratch.ts";
import { commandTable } from "./commands/index.ts";
import { Executor } from "./executor/executor.ts";
import { State } from "./state/state.ts";

// The imports above have loaded all commands.
endScratchTracking();

/**
 * The deterministic state machine: a State with an Executor for all commands. The same entries produce the same state and the
 * same replies on every member. Code that executes no commands should take a State.
 */
export class Engine extends State {
  readonly executor: Executor = new Executor(this, commandTable);

  /**
   * Like `State.advance`, and then serves the blocked commands that have become ready by time `now`, such as
   * XREADGROUP CLAIM.
   */
  override advance(now: number, limit: number): number {
    const removed = super.advance(now, limit);
    if (this.waiters.hasReady && this.rules.waitersServedOnTick) this.executor.serveWaiters();
    return removed;
  }
}
