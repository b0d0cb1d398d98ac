import type { Clock } from "../../platform/clock.ts";
import type { Logger } from "../../platform/logger.ts";

/** Logs failed logins: the first at once, then at most one line per minute with a count. */
export class LoginReport {
  readonly #logger: Logger;
  readonly #clock: Clock;
  #isQuiet = false;
  #untold = 0;
  #last = "";

  constructor(logger: Logger, clock: Clock) {
    this.#logger = logger;
    this.#clock = clock;
  }

  /** Records a failure. `who` names the user and the addresses. */
  failed(who: string): void {
    this.#last = who;
    this.#untold++;
    if (!this.#isQuiet) this.#tell();
  }

  #tell(): void {
    this.#isQuiet = this.#untold > 0;
    if (!this.#isQuiet) return;
    const what = this.#untold === 1 ? "a login has failed" : `${this.#untold} logins have failed, the last`;
    this.#logger.info(`${what}: ${this.#last}`);
    this.#untold = 0;
    this.#clock.after(quietMs, () => this.#tell());
  }
}

const quietMs = 60_000;
