import type { LogIndex } from "../../../src/raft/index.ts";
import { type Checker, type Violation, Violations } from "../checker.ts";

/** What a single voter recovered from its disk after a machine crash. Times are in µs. */
export interface Recovery {
  readonly crashedAt: number;
  readonly lastIndex: LogIndex;
  /** Whether the node reported that acknowledged writes may have been lost. */
  readonly isReported: boolean;
}

/**
 * Invariant 10: in a machine crash, a single voter that syncs periodically loses only writes acknowledged
 * within the last interval, and it reports the possible loss.
 */
export class AsyncLoss implements Checker {
  readonly name = "async-loss";
  readonly #violations: Violations = new Violations(this.name);
  readonly #windowUs: number;
  /** The writes acknowledged since the last recovery, oldest first. */
  #acknowledged: { readonly index: LogIndex; readonly at: number }[] = [];

  /** `windowUs` is the documented window in which writes may be lost. */
  constructor(windowUs: number) {
    this.#windowUs = windowUs;
  }

  acknowledged(index: LogIndex, at: number): void {
    this.#acknowledged.push({ index, at });
  }

  recovered({ crashedAt, lastIndex, isReported }: Recovery): void {
    const lost = this.#acknowledged.filter(({ index }) => index > lastIndex);
    this.#acknowledged = [];
    const [first] = lost;
    if (first === undefined) return;
    const what = `${lost.length} acknowledged writes from index ${first.index} on are lost`;
    const age = crashedAt - first.at;
    if (age > this.#windowUs)
      this.#violations.add(
        `${what}; the first was acknowledged ${age} µs before the crash, beyond the window.`,
      );
    if (!isReported) this.#violations.add(`${what}, and the node did not say that any may be.`);
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}
