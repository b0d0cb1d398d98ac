import { currentRules, type Rules } from "./rules.ts";

/**
 * The resources that the running script has left. Only one script runs at a time, so there is only one budget.
 *
 * Every counter follows from what the script does, never from a clock, the JavaScript heap or the real stack. A script therefore
 * reaches each limit at the same step on every member.
 */
interface Budget {
  rules: Rules;
  /**
   * Remaining work budget in steps. A step is about a nanosecond, the same unit that the engine uses for
   * commands.
   */
  steps: number;
  /** The value of `steps` below which `checkSteps` stops the script. It is 0 except under the legacy rules. */
  floor: number;
  /** Remaining size for call frames, in machine words, whether they are on the native stack or the heap. */
  depth: number;
  /** Words of the native stack that the script may still use. The count is an upper bound of the real use. */
  stack: number;
  /**
   * A Lua function called while `stack` is below this value runs with heap-allocated frames instead (see
   * run/heap-frames.ts).
   */
  heapBelow: number;
  objectBytes: number;
  stringBytes: number;
}

/**
 * A step budget larger than any script's. It applies when code outside a script, such as the compiler, uses
 * Lua tables.
 */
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

/** Charges steps for upcoming work. Throws Exhausted if not enough are left, or if `steps` is NaN. */
export function spend(steps: number): void {
  budget.steps -= steps;
  if (!(budget.steps >= 0)) throw new Exhausted();
}

/**
 * Charges steps for work that release 0.1.0 did not count. When old log entries are replayed (legacy rules),
 * they are charged to a separate allowance, `Rules.overdraft`.
 */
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

/**
 * Charges memory for a table, closure or coroutine. It is never refunded, because garbage collection differs
 * between members.
 */
export function allocate(bytes: number): void {
  budget.objectBytes -= bytes;
  if (budget.objectBytes < 0) throw outOfMemory(budget.rules.objectBytes, "tables and functions");
}

/** Charges memory for the contents of a string. */
export function allocateString(bytes: number): void {
  budget.stringBytes -= bytes;
  if (budget.stringBytes < 0) throw outOfMemory(budget.rules.stringBytes, "strings");
}

function outOfMemory(limit: number, purpose: string): OutOfMemory {
  return new OutOfMemory(`${limit / 2 ** 20} MiB of memory for ${purpose}`);
}
