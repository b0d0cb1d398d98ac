import { uptime } from "node:os";
import { SteadyTime } from "./steady-time.ts";
import { repeat } from "./system-timers.ts";

/**
 * Abstraction of clocks, timers and event loop scheduling, so that tests and the simulator can replace them.
 */
export interface Clock {
  /** Returns the wall-clock time as a Unix time in whole ms. It may jump. */
  wallMs(): number;
  /**
   * Monotonic time in fractional ms, for measuring durations. It keeps advancing while the machine is
   * suspended.
   */
  monotonicMs(): number;
  /**
   * Monotonic time in ms at which a wall-clock jump was last detected; absent if never. The jump may really
   * have been a virtual machine pause, so anything observed before it may be older than the monotonic clock
   * suggests.
   */
  readonly movedMs?: number;
  /** Runs `task` once after `delayMs`. The timer keeps the process alive only if `keepsAlive` is true. */
  after(delayMs: number, task: () => void, keepsAlive?: boolean): Timer;
  /**
   * Runs `task` every `intervalMs`. If that is a multiple of 100, a run may shift by up to 50 ms, so that
   * timers share one wakeup. The timer does not keep the process alive.
   */
  every(intervalMs: number, task: () => void): Timer;
  /** Runs `task` in the next event loop iteration, after pending I/O. */
  nextTurn(task: () => void): void;
}

export interface Timer {
  cancel(): void;
}

/** The functions of Node.js that a clock uses, and that the fake timers of a test suite replace. */
interface TimeFunctions extends Pick<typeof globalThis, "setTimeout" | "clearTimeout" | "setImmediate"> {
  readonly Date: { now(): number };
  readonly performance: { now(): number };
}

/** Creates a clock that looks up the functions in `host` at each call. */
export function clockOf(host: TimeFunctions): Clock {
  const wallMs = (): number => host.Date.now();
  const time = new SteadyTime({ wallMs, runningMs: () => host.performance.now(), upMs: machineUpMs });
  return {
    wallMs,
    monotonicMs: () => time.monotonicMs(),
    get movedMs() {
      return time.movedMs();
    },
    after(delayMs, task, keepsAlive = false) {
      const timer = host.setTimeout(task, delayMs);
      if (!keepsAlive) timer.unref();
      return { cancel: () => host.clearTimeout(timer) };
    },
    every: repeat,
    nextTurn: (task) => void host.setImmediate(task),
  };
}

export const systemClock: Clock = clockOf(globalThis);

/** Returns the system uptime in ms, or NaN in a sandbox that hides it. */
function machineUpMs(): number {
  try {
    return uptime() * 1000;
  } catch {
    return Number.NaN;
  }
}

/** Resolves in the next event loop iteration. Long-running work awaits this to yield to other tasks. */
export function yieldToEventLoop(clock: Clock): Promise<void> {
  return new Promise((resolve) => clock.nextTurn(resolve));
}

/** Resolves after `ms` milliseconds. */
export function pause(clock: Clock, ms: number): Promise<void> {
  return new Promise((resolve) => void clock.after(ms, resolve));
}
