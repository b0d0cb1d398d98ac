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
