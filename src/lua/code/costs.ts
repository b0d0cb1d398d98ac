/**
 * Cost of each construct, in steps of about a nanosecond. A function or loop iteration is charged the sum for
 * its body before it runs. Library functions and slow paths charge additional steps themselves.
 */
export const costs = {
  function: 40,
  round: 4,
  operation: 4,
  index: 12,
  call: 25,
  table: 150,
  closure: 60,
} as const;

/** Bytes of memory for a closure, and for a variable that a closure keeps. */
export const sizes = { closure: 64, capturedVariable: 32 } as const;

/** What one pass through a function, or through one iteration of a loop, costs. Inner loops and functions pay for themselves. */
export class Cost {
  steps = 0;
  /** Operands, operators and variables. Long lists of them take more time than `steps` covers. */
  items = 0;
  bytes = 0;
}
