/**
 * An empty Set or Map to take the place of one that is emptied in each turn or request. `clear` would make a new table, even for an
 * empty one, and V8 puts that among the old objects once the Set is old. Such garbage led to a collection of the whole heap every few
 * seconds, with a pause of 10 ms or more.
 */
export function emptied<T extends Set<unknown> | Map<unknown, unknown>>(old: T): T {
  if (old.size === 0) return old;
  return (old instanceof Set ? new Set() : new Map()) as T;
}
