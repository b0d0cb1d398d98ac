import type { Clock, Timer } from "../platform/clock.ts";
import type { Replica } from "../replica/contract.ts";

/**
 * Like `clock.after`, but for any delay. Redis timeouts can be up to 2^63 ms, while a Node.js timer of 2^31
 * ms or more fires immediately.
 */
export function longTimer(clock: Clock, delayMs: number, task: () => void): Timer {
  let timer: Timer;
  const wait = (ms: number): void => {
    timer = clock.after(Math.min(ms, timerMsMax), ms > timerMsMax ? () => wait(ms - timerMsMax) : task);
  };
  wait(delayMs);
  return { cancel: () => timer.cancel() };
}

const timerMsMax = 2 ** 31 - 1;

export interface BlockingTimerParts {
  readonly clock: Clock;
  readonly replica: Pick<Replica, "store">;
}

/** The timeout of a blocking command. Unlike `longTimer`, it counts the time that `advanceTime` adds. */
export function blockingTimer(
  { clock, replica }: BlockingTimerParts,
  delayMs: number,
  task: () => void,
): Timer {
  const { settings } = replica.store;
  const nowMs = (): number => clock.monotonicMs() + settings.advancedMs;
  const dueMs = nowMs() + delayMs;
  let timer = longTimer(clock, delayMs, fire);
  function reschedule(): void {
    timer.cancel();
    timer = longTimer(clock, Math.max(0, dueMs - nowMs()), fire);
  }
  function cancel(): void {
    timer.cancel();
    settings.advanceListeners.delete(reschedule);
  }
  function fire(): void {
    cancel();
    task();
  }
  settings.advanceListeners.add(reschedule);
  return { cancel };
}
