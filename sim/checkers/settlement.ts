import { type Checker, type Violation, Violations } from "./checker.ts";

/** Invariant 17: every request completes exactly once, as applied, rejected or unknown. */
export class Settlement implements Checker {
  readonly name = "settlement";
  readonly #violations: Violations = new Violations(this.name);
  /** Descriptions of the pending calls, by id. */
  readonly #open: Map<number, string> = new Map();
  #asked = 0;

  /** Records a request and returns the id to pass to `settled`. */
  asked(what: string): number {
    this.#open.set(++this.#asked, what);
    return this.#asked;
  }

  settled(call: number, how: string): void {
    if (!this.#open.delete(call)) this.#violations.add(`Call ${call} was settled again: ${how}.`);
  }

  /** Must be called only when no reply can arrive any more: all connections are closed or have timed out. */
  finish(): readonly Violation[] {
    for (const [call, what] of this.#open) this.#violations.add(`Call ${call} was never settled: ${what}.`);
    return this.#violations.all;
  }
}
