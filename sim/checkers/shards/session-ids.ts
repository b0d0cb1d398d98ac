import { type Checker, type Violation, Violations } from "../checker.ts";

/** Invariant 30: no session ID is issued twice in a cluster. */
export class SessionIds implements Checker {
  readonly name = "session-ids";
  readonly #violations: Violations = new Violations(this.name);
  readonly #issuers: Map<string, string> = new Map();

  /** Checks the reply to a SESSION OPEN that was sent to `node`. */
  issued(id: string, node: string): void {
    const first = this.#issuers.get(id);
    if (first === undefined) this.#issuers.set(id, node);
    else this.#violations.add(`The session ID ${id} was issued twice: at ${first} and at ${node}.`);
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}
