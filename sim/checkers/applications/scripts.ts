import { type Checker, type Violation, Violations } from "../checker.ts";

/**
 * Checks a script that transfers between accounts and counts its runs. The accounts must always sum to 0, and
 * each run must get a unique number.
 */
export class ScriptChecker implements Checker {
  readonly name = "scripts";
  readonly #violations: Violations = new Violations(this.name);
  readonly #runs: Map<number, string> = new Map();
  #unsure = 0;
  /** Findings that count only if nothing deleted the accounts or the counter. */
  readonly #found: string[] = [];

  ran(number: number, who: string): void {
    const other = this.#runs.get(number);
    if (other !== undefined) this.#found.push(`Run ${number} was that of ${other}, and of ${who}.`);
    this.#runs.set(number, who);
  }

  /** Records a script call with an unknown outcome. */
  asked(): void {
    this.#unsure++;
  }

  saw(accounts: readonly number[], who: string): void {
    const sum = accounts.reduce((all, one) => all + one, 0);
    if (sum !== 0) this.#found.push(`${who} saw accounts of ${accounts}, which are ${sum} together.`);
  }

  /** Reports that a member does not have a script that was loaded. */
  missed(who: string): void {
    this.#violations.add(`${who} has loaded a script, and a member does not know it.`);
  }

  judge(runs: number, accounts: readonly number[]): void {
    this.saw(accounts, "The end");
    const known = this.#runs.size;
    if (runs < known || runs > known + this.#unsure)
      this.#found.push(`${runs} runs were counted; ${known} are known, and ${this.#unsure} may have been.`);
    for (const text of this.#found) this.#violations.add(text);
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}
