import type { Timer } from "./clock.ts";

/** Periodic timers whose interval is a multiple of this fire together, so that they cost one wakeup. */
const gridMs = 100;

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
    dueMs = isAligned ? Math.round((nowMs + intervalMs) / gridMs) * gridMs : nowMs + intervalMs;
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
