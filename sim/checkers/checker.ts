import { simLimits } from "../limits.ts";

/** A broken invariant, described in human-readable text. */
export interface Violation {
  /** The name of the checker that found it. */
  readonly checker: string;
  readonly text: string;
}

/** An observer of a run. It changes nothing, and reports its violations at the end. */
export interface Checker {
  readonly name: string;
  finish(): readonly Violation[];
}

let listener: ((violation: Violation) => void) | undefined;

/** Sets the function that receives each violation as soon as a checker of this thread finds it. */
export function observeViolations(next: typeof listener): void {
  listener = next;
}

/** Collects the violations of one checker, without duplicates and up to a limit. */
export class Violations {
  readonly #checker: string;
  readonly #texts: Set<string> = new Set();

  constructor(checker: string) {
    this.#checker = checker;
  }

  add(text: string): void {
    listener?.({ checker: this.#checker, text });
    if (this.#texts.size < simLimits.violationsMax) this.#texts.add(text);
  }

  get all(): readonly Violation[] {
    return [...this.#texts].map((text) => ({ checker: this.#checker, text }));
  }
}
