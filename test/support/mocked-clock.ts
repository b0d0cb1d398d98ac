import { type Clock, systemClock } from "../../src/platform/clock.ts";

/** A clock whose timeouts follow `mock.timers` of node:test, which `systemClock` ignores. */
export const mockedClock: Clock = {
  ...systemClock,
  after(delayMs, task) {
    const timer = setTimeout(task, delayMs);
    return { cancel: () => clearTimeout(timer) };
  },
};
