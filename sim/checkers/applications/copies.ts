import { type Checker, type Violation, Violations } from "../checker.ts";

/** Checks that a collection copied with DUMP and RESTORE has the same elements as the original. */
export class CopyChecker implements Checker {
  readonly name = "copies";
  readonly #violations: Violations = new Violations(this.name);
  /** Findings that count only if nothing deleted a collection while its elements were being added. */
  readonly #found: string[] = [];

  /** Compares the elements of a collection, as its client knows them, with those of its copy. */
  compared(who: string, kind: string, elements: readonly string[], copied: readonly string[]): void {
    const there = new Set(copied);
    const missing = elements.find((element) => !there.has(element));
    if (missing === undefined && copied.length === elements.length) return;
    this.#found.push(
      `${who} has restored a ${kind} of ${elements.length} elements as one of ${copied.length}${missing === undefined ? "" : `, without ${missing}`}.`,
    );
  }

  judge(): void {
    for (const text of this.#found) this.#violations.add(text);
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}
