/**
 * Cost of each construct, in steps of about a nanosecond. A function or loop iteration is charged the sum for
 * its body before it runs. Library functions and slow paths charge additional steps themselves.
 */
export const costs = {
  function: 10,
  /** The cost of `function` in log entries of release 0.1.0. */
  legacyFunction: 40,
  round: 4,
  operation: 4,
  index: 12,
  call: 25,
  table: 150,
  closure: 60,
} as const;

/** The cost of one function call or loop iteration. Nested loops and functions are charged separately. */
export class Cost {
  steps = 0;
  /**
   * Number of operands, operators and variables, which `steps` does not count individually. If it far exceeds
   * `steps`, each excess item is charged extra steps.
   */
  items = 0;
  bytes = 0;
}

/**
 * Returns the cost multiplier for a function whose source has `tokens` tokens. V8 does not optimize a
 * function of more than a few thousand tokens, and the code of a much larger one also exceeds the CPU caches.
 */
export function slownessOf(tokens: number): number {
  if (tokens < 2_500) return 1;
  return tokens < 20_000 ? 6 : 16;
}
