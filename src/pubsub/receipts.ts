import { Fifo } from "../base/fifo.ts";
import { limits } from "../base/limits.ts";
import type { Clock, Timer } from "../platform/clock.ts";

/**
 * Waits for another member to confirm that it has delivered the messages sent so far. After a timeout, nothing waits
 * for that member until it confirms a request in time, so a hung member delays publishers only once.
 */
export class Receipts {
  readonly #clock: Clock;
  readonly #pending = new Fifo<{ readonly serial: number; readonly timer: Timer; resolve(): void }>();
  #lastSerial = 0;
  #isLate = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** The number of the last request; 0 before the first. */
  get lastSerial(): number {
    return this.#lastSerial;
  }

  /** Registers the next request, which the caller then sends. */
  expect(): Promise<void> {
    const serial = ++this.#lastSerial;
    return new Promise((resolve) => {
      const timer = this.#clock.after(limits.deliveryReceiptMsMax, () => {
        this.confirm(serial);
        this.#isLate = true;
      });
      this.#pending.push({ serial, timer, resolve });
      if (this.#isLate) resolve();
    });
  }

  /** Completes the requests up to `serial`, by default all. */
  confirm(serial: number = this.#lastSerial): void {
    while (this.#pending.size > 0 && this.#pending.peek()!.serial <= serial) {
      const { timer, resolve } = this.#pending.shift()!;
      timer.cancel();
      resolve();
      this.#isLate = false;
    }
  }
}
