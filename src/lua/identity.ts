import { allocate, budget } from "./budget.ts";
import type { Value } from "./value.ts";

/** The numbers of the tables and functions that were asked for in the present run. */
const numbers = new Map<Value, number>();

/**
 * A number that stands for the address which a table or function has in Lua: in `tostring`, and for its place as a key. Addresses
 * would differ between members of a cluster, so values are numbered in the order in which a script first needs them.
 */
export function identityOf(value: Value): number {
  const known = numbers.get(value);
  if (known !== undefined) return known;
  budget.steps -= 100;
  allocate(48);
  const number = numbers.size + 1;
  numbers.set(value, number);
  return number;
}

/** Call this when a script has ended. */
export function forgetIdentities(): void {
  if (numbers.size > 0) numbers.clear();
}
