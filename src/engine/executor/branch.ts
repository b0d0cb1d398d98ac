/**
 * Tracks IF and ELSE in the running transaction. Commands before IF always execute. Those between IF and ELSE
 * execute if the conditions hold, and those after ELSE if they do not. A skipped command gets a null reply.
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
