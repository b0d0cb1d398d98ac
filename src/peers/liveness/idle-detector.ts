import { activity } from "../../platform/activity.ts";

/** The time without a command after which the main thread counts as idle. */
const idleAfterMs = 1_000;

/** Detects when the main thread has executed no command for a while, and when it begins the next one. */
export class IdleDetector {
  isIdle = false;
  readonly #onChange: () => void;
  /** Since when no command has begun; undefined if one has begun since the last `check`. */
  #quietSinceMs: number | undefined;

  /** `onChange` is called when `isIdle` has changed. At the end of an idle period, that is before the command begins. */
  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  /** Must be called periodically. */
  check(nowMs: number): void {
    // The rest of a command that is already executing would not be announced.
    if (this.isIdle || activity.isExecuting) return;
    if (this.#quietSinceMs === undefined) {
      this.#quietSinceMs = nowMs;
      activity.beforeNextCommand(this.#onCommand);
    } else if (nowMs - this.#quietSinceMs >= idleAfterMs) {
      this.isIdle = true;
      this.#onChange();
    }
  }

  close(): void {
    activity.removeListener(this.#onCommand);
  }

  readonly #onCommand = (): void => {
    this.#quietSinceMs = undefined;
    if (!this.isIdle) return;
    this.isIdle = false;
    this.#onChange();
  };
}
