/**
 * Binary search: returns the index of the first item for which `passes` is true, or `items.length` if there
 * is none. `passes` must also be true for all later items.
 */
export function firstIndexWhere<T>(items: readonly T[], passes: (item: T) => boolean): number {
  let low = 0;
  for (let high = items.length; low < high;) {
    const middle = (low + high) >>> 1;
    if (passes(items[middle]!)) high = middle;
    else low = middle + 1;
  }
  return low;
}
