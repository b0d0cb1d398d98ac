import { allocateForever, budget } from "./budget.ts";
import { retain } from "./memory.ts";
import type { Value } from "./value.ts";

/** The IDs assigned to tables and functions in the current script run. */
const numbers = new Map<Value, number>();

/**
 * Returns a deterministic ID that replaces the memory address of a table or function, for `tostring` and for
 * hashing it as a key. Real addresses would differ between cluster members, so values are numbered in the
 * order in which the script first needs their IDs.
 */
export function identityOf(value: Value): number {
  const known = numbers.get(value);
  if (known !== undefined) return known;
  budget.steps -= 100;
  allocateForever(64);
  retain(value);
  const number = numbers.size + 1;
  numbers.set(value, number);
  return number;
}

/** Clears the assigned IDs. Call this when a script has ended. */
export function forgetIdentities(): void {
  if (numbers.size > 0) numbers.clear();
}
