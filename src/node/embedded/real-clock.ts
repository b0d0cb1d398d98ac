import { performance } from "node:perf_hooks";
import { clearTimeout, setImmediate, setTimeout } from "node:timers";
import { type Clock, clockOf } from "../../platform/clock.ts";

/**
 * Like `systemClock`, but it does not look up the global timers and `Date`. The fake timers of a test suite
 * replace those, and would stop the node from replying.
 */
export const realClock: Clock = clockOf({
  Date: { now: Date.now },
  performance,
  setTimeout,
  clearTimeout,
  setImmediate,
});
