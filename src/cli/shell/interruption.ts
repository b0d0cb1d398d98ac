import { KvorumError } from "../../base/errors.ts";
import { exitCodes } from "../failure.ts";
import { oncePerInterrupt } from "../single-interrupt.ts";

const signals = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/**
 * Handles Ctrl-C and other termination signals for work that needs cleanup. A second signal exits
 * immediately.
 */
export class Interruption {
  #isInterrupted = false;
  readonly #onSignal = oncePerInterrupt(() => {
    if (this.#isInterrupted) process.exit(exitCodes.failed);
    this.#isInterrupted = true;
    this.#onFirstSignal();
  });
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

  /** Removes the signal handlers, so that a signal terminates the process immediately again. */
  stop(): void {
    for (const signal of signals) process.off(signal, this.#onSignal);
  }
}
