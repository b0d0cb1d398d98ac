import { currentRules, type Rules } from "./rules.ts";

/**
 * The resources that the running script has left. Only one script runs at a time, so there is only one budget.
 *
 * Every counter follows from what the script does, never from a clock, the JavaScript heap or the real stack. A script therefore
 * reaches each limit at the same step on every member.
 */
interface Budget {
  rules: Rules;
  /** A step is about a nanosecond, as the engine counts its commands. */
  steps: number;
  /** The value of `steps` below which `checkSteps` stops the script. It is 0 except under the legacy rules. */
  floor: number;
  /** Words that further call frames may take, on the native stack or on the heap. */
  depth: number;
  /** Words of the native stack that the script may still use. The count is an upper bound of the real use. */
  stack: number;
  /** A Lua function that is called with `stack` below this value runs on the heap instead: run/heap-frames.ts. */
  heapBelow: number;
  objectBytes: number;
  stringBytes: number;
}

/** More steps than any script has. Code outside of scripts, such as the compiler, uses tables with this budget. */
export const idleSteps = 1_000_000_000;

/** Words of the native stack that Lua functions use before further calls move to the heap: some 200 calls. */
const nativeCallWords = 12_000;

export const budget: Budget = {
  rules: currentRules,
  steps: idleSteps,
  floor: 0,
  depth: 0,
  stack: 0,
  heapBelow: 0,
  objectBytes: currentRules.objectBytes,
  stringBytes: currentRules.stringBytes,
};

export function resetBudget(rules: Rules = currentRules, steps: number = idleSteps): void {
  budget.rules = rules;
  budget.steps = steps;
  budget.floor = -rules.overdraft;
  budget.depth = rules.depthWords;
  budget.stack = rules.stackWords;
  budget.heapBelow = rules.stackWords - nativeCallWords;
  budget.objectBytes = rules.objectBytes;
  budget.stringBytes = rules.stringBytes;
}

/** Runs `task` with a budget of its own. Needed for work that fills a cache, because other members may not have to do that work. */
export function outsideBudget<T>(task: () => T): T {
  const saved = { ...budget };
  resetBudget(budget.rules);
  try {
    return task();
  } finally {
    Object.assign(budget, saved);
  }
}

/** The script has used up its steps. Scripts cannot catch this error with pcall. */
export class Exhausted extends Error {}

/** The script has allocated more memory than it may. The message says what the memory was for. */
export class OutOfMemory extends Exhausted {}

/** Takes steps for work that follows. Throws Exhausted if there are not enough, or if `steps` is NaN. */
export function spend(steps: number): void {
  budget.steps -= steps;
  if (!(budget.steps >= 0)) throw new Exhausted();
}

/** Takes steps that release 0.1.0 did not count. Under the legacy rules they are taken from the overdraft. */
export function spendExtra(steps: number): void {
  if (budget.rules.isLegacy) budget.floor += steps;
  else budget.steps -= steps;
  checkSteps();
}

/** Stops a script that has overdrawn its steps. Call this after subtracting from `budget.steps` an amount that the script controls. */
export function checkSteps(): void {
  if (budget.steps < budget.floor) throw new Exhausted();
}

/** Bytes that are copied, compared or searched in one step. */
const bytesPerStep = 2;

export function spendBytes(bytes: number): void {
  if (bytes > 64) spend(Math.floor(bytes / bytesPerStep));
}

/** Counts memory for a table, a closure or a coroutine. Memory is never given back, since garbage collection differs between members. */
export function allocate(bytes: number): void {
  budget.objectBytes -= bytes;
  if (budget.objectBytes < 0) throw outOfMemory(budget.rules.objectBytes, "tables and functions");
}

/** Counts memory for the contents of a string. */
export function allocateString(bytes: number): void {
  budget.stringBytes -= bytes;
  if (budget.stringBytes < 0) throw outOfMemory(budget.rules.stringBytes, "strings");
}

function outOfMemory(limit: number, purpose: string): OutOfMemory {
  return new OutOfMemory(`${limit / 2 ** 20} MiB of memory for ${purpose}`);
}
