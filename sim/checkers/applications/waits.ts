import { type Checker, type Violation, Violations } from "../checker.ts";

interface Waiting {
  readonly id: number;
  readonly keys: readonly string[];
  hasEnded: boolean;
}

/** Checks that clients blocked on a key are served in the order in which they blocked, before the next command. */
export class WaitChecker implements Checker {
  readonly name = "waits";
  readonly #violations: Violations = new Violations(this.name);
  /** All blocked commands, in the order in which they blocked. */
  readonly #all: Map<number, Waiting> = new Map();

  /** Records that a command blocked at revision `id`. Every member reports it when it applies the entry. */
  began(id: number, keys: readonly string[]): void {
    if (!this.#all.has(id)) this.#all.set(id, { id, keys, hasEnded: false });
  }

  /** Records that a blocked client was served. */
  served(id: number): void {
    const waiting = this.#all.get(id);
    if (waiting === undefined || waiting.hasEnded) return;
    const { keys } = waiting;
    const first = [...this.#all.values()].find(
      (other) => !other.hasEnded && other.keys.some((key) => keys.includes(key)),
    );
    if (first !== undefined && first.id < id)
      this.#violations.add(
        `Who waits for ${keys} since revision ${id} is served before who waits since ${first.id}.`,
      );
    waiting.hasEnded = true;
  }

  /** Records that another command began while a key had an element for a blocked client. */
  overtaken(id: number): void {
    const waiting = this.#all.get(id);
    if (waiting === undefined || waiting.hasEnded) return;
    waiting.hasEnded = true;
    this.#violations.add(
      `The client that blocked on ${waiting.keys} at revision ${id} was not served before the next command.`,
    );
  }

  /** Records that a client stopped waiting. `isThere` means that one of its keys had an element for it. */
  ended(id: number, isThere: boolean): void {
    const waiting = this.#all.get(id);
    if (waiting === undefined || waiting.hasEnded) return;
    waiting.hasEnded = true;
    if (isThere)
      this.#violations.add(`Who waits for ${waiting.keys} since revision ${id} was not given what is there.`);
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}
