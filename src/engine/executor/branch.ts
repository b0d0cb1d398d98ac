/**
 * Which commands of the running transaction are carried out: all in front of IF, then those behind IF if its conditions hold, else
 * those behind ELSE. The others are passed over, and answered with null.
 */
export class Branch {
  #taken: Side = "if";
  #now: Side = "if";

  /** Whether the commands that come now are passed over. */
  get isPassedOver(): boolean {
    return this.#taken !== this.#now;
  }

  /** A transaction begins. */
  begin(): void {
    this.#taken = "if";
    this.#now = "if";
  }

  /** The conditions of IF hold, or do not. */
  decide(holds: boolean): void {
    this.#taken = holds ? "if" : "else";
  }

  /** The conditions cannot be read: neither of the two lists is carried out. */
  takeNone(): void {
    this.#taken = "none";
  }

  /** ELSE has come. */
  turn(): void {
    this.#now = "else";
  }
}

type Side = "if" | "else" | "none";
