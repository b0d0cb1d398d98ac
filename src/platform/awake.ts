import type { Timer } from "./clock.ts";
import { realTimeout } from "./real-time.ts";

/** The longest timer delay that Node.js supports. */
const intervalMs = 2 ** 31 - 1;

/**
 * Keeps the process alive until the returned timer is cancelled. Timers from `Clock` cannot do this, because
 * they are unref'd.
 */
export function stayAwake(): Timer {
  let timer: Timer;
  const renew = (): void => {
    timer = realTimeout(intervalMs, renew, true);
  };
  renew();
  return { cancel: () => timer.cancel() };
}
