import { noteAllocation } from "../base/memory/allocations.ts";
import { currentRules, type Rules } from "./rules.ts";

/**
 * The remaining resources of the running script. Only one script runs at a time, so there is only one budget.
 *
 * All counters are deterministic: none depends on a clock, the JavaScript heap or the real stack. A script
 * therefore reaches each limit at the same point on every cluster member.
 */
interface Budget {
  rules: Rules;
  /**
   * Remaining work budget in steps. A step is about a nanosecond, the same unit that the engine uses for
   * commands.
   */
  steps: number;
  /**
   * `checkSteps` stops the script once `steps` is below this. It is 0, except when replaying log entries of
   * release 0.1.0, where it starts at minus `Rules.overdraft` (the extra steps that those entries may use).
   */
  floor: number;
  /**
   * Remaining call depth budget, in machine words. Each active call, whether its frame is native or on the
   * heap, subtracts its frame size.
   */
  depth: number;
  /** Remaining native stack, in machine words. Usage is estimated conservatively, never measured. */
  stack: number;
  /**
   * A Lua function called while `stack` is below this value runs with heap-allocated frames instead (see
   * run/heap-frames.ts).
   */
  heapBelow: number;
  /** The value of `steps` at the start of the script. */
  initialSteps: number;
  /** Estimated bytes of the script's values, including garbage that memory.ts has not refunded yet. */
  bytes: number;
  bytesMax: number;
  /** The value of `bytesMax` at the start of the script. */
  initialBytesMax: number;
  /**
   * The gap between measurements (memory.ts): bytes that a call may allocate before the first, and at least
   * between two. The name must have one letter, because the length of generated code decides step counts.
   */
  g: number;
  /**
   * Threshold of the write barrier (`touch` in memory.ts). An object that was created while `bytes` was below
   * this may be older than the running call, so writes to it are recorded.
   */
  oldBelow: number;
  /**
   * Whether memory.ts has stopped refunding the memory of unreachable values. Set once the script creates a
   * coroutine, whose variables cannot be inspected.
   */
  keepsGarbage: boolean;
}

/**
 * A step budget larger than any script's. It applies when code outside a script, such as the compiler, uses
 * Lua tables.
 */
export const idleSteps = 1_000_000_000;

/**
 * The value of `bytes` outside a script. It is negative, so that memory.ts treats objects created there, such
 * as libraries, as older than any script.
 */
const idleBytes = -(2 ** 30);

/**
 * Native stack, in machine words, that Lua calls may use before their frames move to the heap (about 200
 * calls).
 */
const nativeCallWords = 12_000;

const measurementBytesMax = 32 * 2 ** 20;

export const budget: Budget = {
  rules: currentRules,
  steps: idleSteps,
  floor: 0,
  depth: 0,
  stack: 0,
  heapBelow: 0,
  initialSteps: idleSteps,
  bytes: idleBytes,
  bytesMax: 0,
  initialBytesMax: 0,
  g: measurementBytesMax,
  oldBelow: idleBytes,
  keepsGarbage: false,
};

/** Resets the budget for a script that may use `steps`, or for code outside a script if that is undefined. */
export function resetBudget(
  rules: Rules = currentRules,
  steps?: number,
  memoryBytes: number = rules.memoryBytes,
): void {
  budget.rules = rules;
  budget.steps = steps ?? idleSteps;
  budget.initialSteps = budget.steps;
  budget.floor = -rules.overdraft;
  budget.depth = rules.depthWords;
  budget.stack = rules.stackWords;
  budget.heapBelow = rules.stackWords - nativeCallWords;
  budget.bytes = steps === undefined ? idleBytes : 0;
  budget.bytesMax = steps === undefined ? 0 : memoryBytes;
  budget.initialBytesMax = memoryBytes;
  budget.g = Math.min(measurementBytesMax, memoryBytes >> 3);
  budget.oldBelow = idleBytes;
  budget.keepsGarbage = false;
}

/**
 * Runs `task` without charging the running script. Used to fill caches, because a cache miss on one member
 * must not change the script's step count.
 */
export function outsideBudget<T>(task: () => T): T {
  const saved = { ...budget };
  resetBudget(budget.rules);
  try {
    return task();
  } finally {
    Object.assign(budget, saved);
  }
}

/** Thrown when a script exceeds its step budget. Scripts cannot catch it with pcall. */
export class Exhausted extends Error {}

/** Thrown when a script exceeds a memory limit. The message says which one. */
export class OutOfMemory extends Exhausted {}

/** Charges steps for upcoming work. Throws Exhausted if not enough are left, or if `steps` is NaN. */
export function spend(steps: number): void {
  budget.steps -= steps;
  if (!(budget.steps >= 0)) throw new Exhausted();
}

/** Like `spend`, for work that has become cheaper since release 0.1.0, which charged `legacySteps` for it. */
export function spendReduced(steps: number, legacySteps: number): void {
  spend(budget.rules.hasCalibratedCosts ? steps : legacySteps);
}

/**
 * Charges steps for work that release 0.1.0 did not count. When old log entries are replayed (legacy rules),
 * they are charged to a separate allowance, `Rules.overdraft`.
 */
export function spendExtra(steps: number): void {
  if (budget.rules.hasCalibratedCosts) budget.steps -= steps;
  else budget.floor += steps;
  checkSteps();
}

/**
 * Throws Exhausted if the step budget is exceeded. Call it after subtracting a script-controlled amount from
 * `budget.steps`.
 */
export function checkSteps(): void {
  if (budget.steps < budget.floor) throw new Exhausted();
}

/** Number of bytes that can be copied, compared or searched per step. */
const bytesPerStep = 2;

export function spendBytes(bytes: number): void {
  if (bytes > 64) spend(Math.floor(bytes / bytesPerStep));
}

/** Charges memory for a value that is about to be created. See memory.ts for when it is refunded. */
export function allocate(bytes: number): void {
  budget.bytes += bytes;
  if (budget.bytes > budget.bytesMax)
    throw new OutOfMemory(`${Math.floor(budget.initialBytesMax / 2 ** 20)} MiB of memory`);
}

/**
 * Charges for memory other than Lua values, or refunds it if `bytes` is negative. It counts only if the budget
 * was lowered for a small member.
 */
export function allocateExternal(bytes: number): void {
  if (budget.initialBytesMax < budget.rules.memoryBytes) allocate(bytes);
}

/** Charges memory that is never refunded, because the reachability scan in memory.ts cannot see it. */
export function allocateForever(bytes: number): void {
  budget.bytesMax -= bytes;
  allocate(0);
}

/** Bytes of the header of a string, or of a node of a concatenation. */
export const stringHeaderBytes = 32;

export function allocateString(length: number): void {
  allocate(stringHeaderBytes + length);
  if (length > 65_536) noteAllocation(length);
}
