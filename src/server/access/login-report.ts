import type { Clock } from "../../platform/clock.ts";
import type { Logger } from "../../platform/logger.ts";

/** Logs failed logins: the first immediately, then at most one line per minute with a count. */
export class LoginReport {
  readonly #logger: Logger;
  readonly #clock: Clock;
  #isThrottled = false;
  #unlogged = 0;
  #last = "";

  constructor(logger: Logger, clock: Clock) {
    this.#logger = logger;
    this.#clock = clock;
  }

  /** Records a failed login. `description` names the user and the addresses for the log. */
  failed(description: string): void {
    this.#last = description;
    this.#unlogged++;
    if (!this.#isThrottled) this.#log();
  }

  #log(): void {
    this.#isThrottled = this.#unlogged > 0;
    if (!this.#isThrottled) return;
    const what =
      this.#unlogged === 1 ? "a login has failed" : `${this.#unlogged} logins have failed, the last`;
    this.#logger.info(`${what}: ${this.#last}`);
    this.#unlogged = 0;
    this.#clock.after(logIntervalMs, () => this.#log());
  }
}

const logIntervalMs = 60_000;
