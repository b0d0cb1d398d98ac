/**
 * Thrown when an assertion fails. Assertions stay enabled in production. A failure means a bug in kvorum,
 * never bad input or an I/O error. The process exits, because continuing could corrupt data.
 */
class AssertionError extends Error {
  override readonly name = "AssertionError";
}

/** Throws AssertionError if the condition is false. `message` says what should be true. */
export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new AssertionError(message);
}
