import { KvorumError } from "../../base/errors.ts";
import { exitCodes } from "../failure.ts";

const signals = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** Handles Ctrl-C and other signals for work that has to clean up. A second signal ends the process at once. */
export class Interruption {
  #isInterrupted = false;
  readonly #onSignal = (): void => {
    if (this.#isInterrupted) process.exit(exitCodes.failed);
    this.#isInterrupted = true;
    this.#onFirstSignal();
  };
  readonly #onFirstSignal: () => void;

  /** `onSignal` is called on the first signal. It must stop any work that does not poll `check`. */
  constructor(onSignal: () => void = () => {}) {
    this.#onFirstSignal = onSignal;
    for (const signal of signals) process.on(signal, this.#onSignal);
  }

  /** Throws if a signal has been received. Long-running work calls this periodically. */
  check(): void {
    if (this.#isInterrupted) throw new KvorumError("ERR", "interrupted");
  }

  /** Stops handling signals: from now on they end the process at once. */
  stop(): void {
    for (const signal of signals) process.off(signal, this.#onSignal);
  }
}
