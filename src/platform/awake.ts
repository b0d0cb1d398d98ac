import type { Timer } from "./clock.ts";

/** The longest timer delay that Node.js supports. */
const intervalMs = 2 ** 31 - 1;

/** Keeps the process alive until it is cancelled. The timers of `Clock` do not. */
export function stayAwake(): Timer {
  const timer = setInterval(() => {}, intervalMs);
  return { cancel: () => clearInterval(timer) };
}
