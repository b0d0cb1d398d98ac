import type { LogIndex, NodeId, Term } from "../../../src/raft/index.ts";
import { type Checker, type Violation, Violations } from "../checker.ts";
import { Lateness } from "./lateness.ts";

/** The state, after a step, of a leader that is transferring leadership. */
export interface HandingOver {
  readonly node: NodeId;
  readonly term: Term;
  readonly to: NodeId;
  /** Identifies the transfer, because a leader may give up one and begin the next in the same step. */
  readonly firstTick: number;
  readonly lastIndex: LogIndex;
  /** The time on the leader's own clock. */
  readonly atMs: number;
}

interface HandOver {
  readonly term: Term;
  readonly firstTick: number;
  readonly lastIndex: LogIndex;
  readonly sinceMs: number;
  readonly lateness: Lateness;
}

/**
 * Point 13 of the checklist in sim/mutants/README.md: during a leadership transfer, the leader accepts no
 * new entries, tells the target to campaign once it has caught up, and aborts after an election timeout
 * (thesis 3.10).
 */
export class Succession implements Checker {
  readonly name = "succession";
  readonly #violations: Violations = new Violations(this.name);
  readonly #timeoutTicks: number;
  readonly #mostMs: number;
  readonly #handOvers: WeakMap<object, HandOver> = new WeakMap();

  /** A leader gives up a transfer after `timeoutTicks`, which may take `mostMs` on its clock. */
  constructor(timeoutTicks: number, mostMs: number) {
    this.#timeoutTicks = timeoutTicks;
    this.#mostMs = mostMs;
  }

  handsOver(process: object, { node, term, to, firstTick, lastIndex, atMs }: HandingOver): void {
    const known = this.#handOvers.get(process);
    if (known?.term !== term || firstTick - known.firstTick >= this.#timeoutTicks) {
      this.#handOvers.set(process, {
        ...{ term, firstTick, lastIndex, sinceMs: atMs },
        lateness: new Lateness(100),
      });
      return;
    }
    const what = `${node}, which leads term ${term} and hands over to ${to},`;
    if (lastIndex > known.lastIndex) this.#violations.add(`${what} has appended entry ${lastIndex}.`);
    if (atMs - known.sinceMs > this.#mostMs && known.lateness.step(atMs))
      this.#violations.add(`${what} has not given up after ${this.#mostMs} ms.`);
  }

  /** Records that the leader has no transfer in progress. */
  leadsOn(process: object): void {
    this.#handOvers.delete(process);
  }

  /** Checks a leader that tells the target to campaign. `match` is the target's match index. */
  sentTimeoutNow(
    { node, to, lastIndex }: Pick<HandingOver, "node" | "to" | "lastIndex">,
    match: LogIndex,
  ): void {
    if (match !== lastIndex)
      this.#violations.add(
        `${node} asked ${to} to campaign at match index ${match}, but its own log ends at ${lastIndex}.`,
      );
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}
