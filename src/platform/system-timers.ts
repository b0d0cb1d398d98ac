// Imported, because the fake timers of a test suite replace the globals.
import { performance } from "node:perf_hooks";
import { clearTimeout, setTimeout } from "node:timers";
import type { Timer } from "./clock.ts";

/** Periodic timers whose interval is a multiple of this fire together, so that they cost one wakeup. */
const gridMs = 100;
/** How much too early a timer can fire, since Node.js counts whole milliseconds from the start of an iteration. */
const earlyMsMax = 5;

/**
 * Callbacks that run whenever a periodic timer fires. Each receives the time at which the timer was due, on
 * the `performance.now()` clock.
 */
export const timerObservers: Set<(dueMs: number) => void> = new Set();

/** Runs `task` every `intervalMs`, without keeping the process alive. */
export function repeat(intervalMs: number, task: () => void): Timer {
  const isAligned = intervalMs % gridMs === 0;
  let timer: NodeJS.Timeout;
  let dueMs = 0;
  const schedule = (): void => {
    const nowMs = performance.now();
    dueMs = nowMs + intervalMs;
    // Rounding down ensures that a late run does not make the next interval longer.
    if (isAligned) dueMs = Math.floor((dueMs + earlyMsMax) / gridMs) * gridMs;
    timer = setTimeout(fire, isAligned ? Math.round(dueMs - nowMs) : intervalMs).unref();
  };
  const fire = (): void => {
    for (const observe of timerObservers) observe(dueMs);
    schedule();
    task();
  };
  schedule();
  return { cancel: () => clearTimeout(timer) };
}
