import { noteAllocation } from "../base/memory/allocations.ts";
import { allocate, budget, spend, stringHeaderBytes } from "./budget.ts";
import type { LuaFunction } from "./value.ts";

// Refunds the memory of unreachable values to the script's budget. V8's garbage collector cannot be used for
// that, because it runs at different times on each member. Instead, a loop that has allocated a lot measures
// what is still reachable.
//
// A function can only list its own variables. The bytes that were counted when it was called (its `base`)
// therefore stay counted, and only objects created since then (young objects) are measured. Those are
// reachable from its variables, or from old objects modified since the call, which a write barrier records.

/** An object that references Lua values. */
export interface Container {
  /** `budget.bytes` when the object was created. It counts as old in calls that began at a higher value. */
  born: number;
  /** Passes each value that it references to `visit`, and returns its own size in bytes. */
  measure(visit: (value: unknown) => void): number;
}

/** A Lua function or an iterator, with the values that it keeps alive. */
type Closure = LuaFunction & { captured?: unknown };

/** Estimated sizes in bytes. */
export const sizes = {
  closure: 112,
  scope: 160,
  capturedVariable: 32,
} as const;

const stepsPerValue = 12;
const stepsPerContainer = 100;

/** Values of `born` that mark a container as recorded by the write barrier, or as already measured. */
const recorded = 2 ** 31 - 1;
const measured = -(2 ** 31);

/** The old containers that the write barrier has recorded as modified, each with its original `born`. */
let written: (readonly [Container, number])[] = [];
/** Values that the runtime references until the script ends. */
const retained: unknown[] = [];

/** The write barrier. Call it whenever a container is modified. */
export function touch(container: Container): void {
  if (container.born >= budget.oldBelow) return;
  written.push([container, container.born]);
  container.born = recorded;
}

/**
 * The variables of one block that closures have captured. V8 keeps them all alive as long as any of those
 * closures is alive.
 */
export class Scope implements Container {
  born: number = budget.bytes;
  /** Returns the enclosing scope and the current values of the variables. */
  readonly #values: () => unknown[];

  constructor(values: () => unknown[]) {
    allocate(sizes.scope);
    this.#values = values;
  }

  measure(visit: (value: unknown) => void): number {
    const values = this.#values();
    for (const value of values) visit(value);
    return sizes.scope + sizes.capturedVariable * (values.length - 1);
  }
}

/** Records what a function keeps alive, and returns the function. */
export function closure(callee: Closure, captured: unknown): LuaFunction {
  callee.captured = captured;
  return callee;
}

/** Counts a value as reachable until the script ends. */
export function retain(value: unknown): void {
  // `bytes` is negative outside a script's budget. Code that runs there, such as filling a cache, does not
  // run on every member, so it must not affect the measurement.
  if (budget.bytes >= 0) retained.push(value);
}

/**
 * Lowers `budget.bytes` to `base` plus the size of the reachable young objects. `roots` are the variables of the
 * running function. Returns the value of `budget.bytes` at which to measure again.
 */
export function refundGarbage(base: number, roots: readonly unknown[]): number {
  noteAllocation(budget.g);
  if (budget.keepsGarbage) return budget.bytesMax;
  const measurement = new Measurement(base);
  // Old containers stay recorded, since they may still reference young objects the next time.
  const old = written.filter(([, born]) => born < base);
  for (const [container, born] of written) container.born = born;
  written = old;
  for (const [container] of old) measurement.add(container);
  measurement.visit(roots);
  measurement.visit(retained);
  // A string that is referenced twice is measured twice, so the result may exceed the bytes charged so far.
  const bytes = Math.min(budget.bytes, base + measurement.finish());
  for (const [container] of old) container.born = recorded;
  budget.bytes = bytes;
  budget.oldBelow = base;
  return bytes + Math.max(budget.g, Math.min(bytes - base, (budget.bytesMax - bytes) >> 1));
}

/** One traversal of the objects that are not older than `base`. */
class Measurement {
  readonly #base: number;
  readonly #containers: Container[] = [];
  #bytes = 0;

  constructor(base: number) {
    this.#base = base;
  }

  readonly visit = (value: unknown): void => {
    budget.steps -= stepsPerValue;
    if (typeof value === "string") {
      // Reading a character makes V8 flatten a concatenation, whose nodes could be much larger than its text.
      if (value.charCodeAt(0) >= 0) this.#bytes += stringHeaderBytes + value.length;
    } else if (typeof value === "function") {
      this.#bytes += sizes.closure;
      this.visit((value as Closure).captured);
    } else if (Array.isArray(value)) {
      for (const item of value) this.visit(item);
    } else if (typeof value === "object" && (value as Container).born >= this.#base) {
      this.add(value as Container);
    }
  };

  add(container: Container): void {
    container.born = measured;
    this.#containers.push(container);
  }

  /** Measures all that is reachable from the added values, and returns its size in bytes. */
  finish(): number {
    // The array grows during the loop.
    for (const container of this.#containers) {
      spend(stepsPerContainer);
      const bytes = container.measure(this.visit);
      this.#bytes += bytes;
    }
    // The survivors are young for this call, and old for those that it makes from now on.
    for (const container of this.#containers) container.born = this.#base;
    return this.#bytes;
  }
}

/** Releases the values of a script that has ended. */
export function forgetMemory(): void {
  if (retained.length > 0) retained.length = 0;
  if (written.length === 0) return;
  // The table of globals outlives the script.
  for (const [container, born] of written) container.born = born;
  written = [];
}
