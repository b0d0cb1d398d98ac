import { limits } from "../../src/base/limits.ts";

/** Calls `run` with some limits overridden, so that a test can reach them with little work. */
export function withLimits<Result>(
  other: Partial<Record<keyof typeof limits, number>>,
  run: () => Result,
): Result {
  const before = { ...limits };
  Object.assign(limits, other);
  try {
    return run();
  } finally {
    Object.assign(limits, before);
  }
}

/** Changes limits until the end of a `using` block, for a test that would otherwise need gigabytes. */
export function lowerLimits(other: Partial<Record<keyof typeof limits, number>>): Disposable {
  const before = { ...limits };
  Object.assign(limits, other);
  return { [Symbol.dispose]: () => void Object.assign(limits, before) };
}
