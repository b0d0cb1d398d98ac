import type { Clock, Timer } from "../platform/clock.ts";

/** Like `clock.after`, for any delay: Redis' timeouts have 63 bits, but a Node.js timer over 31 bits fires at once. */
export function longTimer(clock: Clock, delayMs: number, task: () => void): Timer {
  let timer: Timer;
  const wait = (ms: number): void => {
    timer = clock.after(Math.min(ms, timerMsMax), ms > timerMsMax ? () => wait(ms - timerMsMax) : task);
  };
  wait(delayMs);
  return { cancel: () => timer.cancel() };
}

const timerMsMax = 2 ** 31 - 1;
