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
