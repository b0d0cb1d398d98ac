import type { Reply } from "../history/history.ts";
import { type Checker, type Violation, Violations } from "./checker.ts";

/** A transaction that was executed after `WATCH key` and `GET key`, and that begins with another `GET key`. */
export interface WatchedTransaction {
  readonly process: string;
  readonly key: string;
  /** The error that WATCH got, if any. */
  readonly watchError: string | undefined;
  /** The replies to the two GETs; undefined if the client has not received one. */
  readonly before: Reply | undefined;
  readonly within: Reply | undefined;
}

/** Invariant 40: EXEC executes only if the client's WATCH is in force, and the key is unchanged. */
export class WatchedTransactions implements Checker {
  readonly name = "watched-transactions";
  readonly #violations: Violations = new Violations(this.name);

  executed({ process, key, watchError, before, within }: WatchedTransaction): void {
    if (watchError !== undefined)
      this.#violations.add(`EXEC of ${process} was executed, although WATCH ${key} got ${watchError}.`);
    else if (before !== undefined && within !== undefined && before !== within)
      this.#violations.add(
        `EXEC of ${process} was executed, although the watched key ${key} changed from ${before} to ${within}.`,
      );
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}
