/**
 * Clocks and timers that ignore the fake timers of a test runner, whether those are installed before or after
 * this module is loaded. Clients and nodes use no others, which test/layers.ts enforces.
 */
import { performance } from "node:perf_hooks";
import timers from "node:timers";
import { scheduler } from "node:timers/promises";
import { promisify } from "node:util";
import { runInNewContext } from "node:vm";
import type { Timer } from "./clock.ts";

const { setTimeout, clearTimeout, setImmediate } = timers;
/** Bun fakes its clocks natively, so a reference to the original function does not help. */
const isBun = process.versions.bun !== undefined;

/** Sinon, which Jest and Vitest use, adds `clock` to its fakes. Those of node:test cannot be promisified. */
const hasRealTimers = [setTimeout, setImmediate].every((set) => promisify.custom in set && !("clock" in set));

/**
 * Returns the Unix time in whole ms. A new context has a `Date` that nobody has replaced. The call must be made
 * in that context too, because Bun's optimizing compiler uses the fake time of the caller's context.
 */
export const realWallMs: () => number =
  !isBun && String(Date.now) === "function now() { [native code] }"
    ? Date.now
    : runInNewContext("((now) => () => now())(Date.now)");

/** Returns monotonic time in fractional ms, like `performance.now()`. */
export const realRunningMs: () => number = isBun
  ? bunRunningClock()
  : Object.getPrototypeOf(performance).now.bind(performance);

/** Bun's fake timers stop all of its monotonic clocks, so the wall clock measures the time while they are on. */
function bunRunningClock(): () => number {
  const now = performance.now.bind(performance);
  let totalMs = 0;
  let last = { wallMs: realWallMs(), runningMs: Number.NaN };
  return () => {
    const next = { wallMs: realWallMs(), runningMs: "clock" in globalThis.setTimeout ? Number.NaN : now() };
    const passedMs = next.runningMs - last.runningMs;
    totalMs += Math.max(0, Number.isNaN(passedMs) ? next.wallMs - last.wallMs : passedMs);
    last = next;
    return totalMs;
  };
}

/** Returns the number of event loop iterations, and the time that they took without waiting. Bun reports neither. */
export function realLoopUsage(): { readonly iterations: number; readonly busyMs: number } {
  if (isBun) return { iterations: 0, busyMs: 0 };
  const iterations = performance.nodeTiming.uvMetricsInfo?.loopCount ?? 0;
  return { iterations, busyMs: performance.eventLoopUtilization().active };
}

/** Runs `task` once after `delayMs`. The timer keeps the process alive only if `keepsAlive` is true. */
export function realTimeout(delayMs: number, task: () => void, keepsAlive: boolean = false): Timer {
  if (!hasRealTimers) return schedulerTimeout(delayMs, task, keepsAlive);
  const timer = setTimeout(task, delayMs);
  if (!keepsAlive) timer.unref();
  return { cancel: () => clearTimeout(timer) };
}

/** A slower timer that needs nothing from node:timers. node:test replaces `scheduler.wait`, but not its prototype. */
function schedulerTimeout(delayMs: number, task: () => void, ref: boolean): Timer {
  const controller = new AbortController();
  const { signal } = controller;
  const { wait = scheduler.wait } = Object.getPrototypeOf(scheduler);
  wait.call(scheduler, delayMs, { signal, ref }).then(
    () => signal.aborted || task(),
    () => {},
  );
  return { cancel: () => controller.abort() };
}

/** Runs `task` in the next event loop iteration, like `setImmediate`. */
export function realImmediate(task: () => void): void {
  if (hasRealTimers) setImmediate(task);
  else void scheduler.yield().then(task);
}

const resolved = Promise.resolve();

/** Runs `task` after the current callback, like `queueMicrotask`. */
export function realMicrotask(task: () => void): void {
  void resolved.then(task);
}

/** Returns a signal that is aborted after `delayMs`, like `AbortSignal.timeout`. */
export function realTimeoutSignal(delayMs: number): AbortSignal {
  const controller = new AbortController();
  realTimeout(delayMs, () => controller.abort(new Error(`timed out after ${delayMs} ms`)));
  return controller.signal;
}
