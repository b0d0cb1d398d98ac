// Imported, because the fake timers of a test suite replace the globals.
import { clearInterval, setInterval } from "node:timers";
import type { Timer } from "./clock.ts";

/** The longest timer delay that Node.js supports. */
const intervalMs = 2 ** 31 - 1;

/**
 * Keeps the process alive until the returned timer is cancelled. Timers from `Clock` cannot do this, because
 * they are unref'd.
 */
export function stayAwake(): Timer {
  const timer = setInterval(() => {}, intervalMs);
  return { cancel: () => clearInterval(timer) };
}
