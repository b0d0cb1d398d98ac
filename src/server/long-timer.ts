import type { Clock, Timer } from "../platform/clock.ts";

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
