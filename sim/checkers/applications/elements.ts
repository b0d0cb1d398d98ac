import { type Checker, type Violation, Violations } from "../checker.ts";

/**
 * Checks a key to which clients add unique elements and from which they pop them. No element goes to two
 * clients, and none is lost between the log and its client.
 */
export class ElementChecker implements Checker {
  readonly name = "elements";
  readonly #violations: Violations = new Violations(this.name);
  /** The elements that were certainly added. */
  readonly #added: Set<string> = new Set();
  readonly #takenBy: Map<string, string> = new Map();
  /** The number of pops with an unknown outcome, each of which may have removed an element. */
  #unsure = 0;

  /** Records an element whose addition was acknowledged. */
  added(element: string): void {
    this.#added.add(element);
  }

  /** Records that a client received an element. */
  taken(element: string, who: string): void {
    const other = this.#takenBy.get(element);
    if (other !== undefined) this.#violations.add(`${element} went to ${other} and to ${who}.`);
    this.#takenBy.set(element, who);
  }

  /** Records a pop with an unknown outcome. */
  asked(): void {
    this.#unsure++;
  }

  /**
   * `left` holds the elements that remain at the end of the run, and `moved` those that were moved to another
   * key.
   */
  judge(left: readonly string[], moved: readonly string[]): void {
    for (const element of left) {
      const who = this.#takenBy.get(element);
      if (who !== undefined) this.#violations.add(`${element} went to ${who}, and is still there.`);
    }
    const known = new Set([...left, ...moved, ...this.#takenBy.keys()]);
    const lost = [...this.#added].filter((element) => !known.has(element));
    if (lost.length > this.#unsure)
      this.#violations.add(
        `${lost.join(", ")} are gone, and at most ${this.#unsure} of them went to clients that do not know it.`,
      );
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}
