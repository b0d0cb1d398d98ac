import type { Timer } from "./clock.ts";

/** The longest timer delay that Node.js supports. */
const intervalMs = 2 ** 31 - 1;

/** Keeps the process alive until the returned timer is cancelled. `Clock` timers are unref'd and do not. */
export function stayAwake(): Timer {
  const timer = setInterval(() => {}, intervalMs);
  return { cancel: () => clearInterval(timer) };
}
