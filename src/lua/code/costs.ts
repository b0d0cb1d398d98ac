/**
 * Steps, of about a nanosecond, that a function or a round of a loop takes from the budget before it runs: the sum of what stands in
 * it. Library functions and slow ways take more on their own.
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
