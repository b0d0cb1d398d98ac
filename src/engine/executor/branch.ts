/**
 * Tracks which commands of the running transaction are executed: all before IF, then those after IF if its
 * conditions hold, or else those after ELSE. The others are skipped, with a null reply.
 */
export class Branch {
  #taken: Side = "if";
  #current: Side = "if";

  /** Whether commands at the current position are skipped. */
  get isSkipping(): boolean {
    return this.#taken !== this.#current;
  }

  /** Resets the state for a new transaction. */
  begin(): void {
    this.#taken = "if";
    this.#current = "if";
  }

  /** Records whether the conditions of IF hold. */
  decide(holds: boolean): void {
    this.#taken = holds ? "if" : "else";
  }

  /** Skips both branches, because the conditions are invalid. */
  takeNone(): void {
    this.#taken = "none";
  }

  /** Records that ELSE was reached. */
  enterElse(): void {
    this.#current = "else";
  }
}

type Side = "if" | "else" | "none";
