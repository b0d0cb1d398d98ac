/**
 * Returns an empty replacement for a Set or Map that is reset on every request or event loop iteration. Use
 * it instead of `clear`, which allocates a new table even for an empty collection, and does so in V8's old
 * generation once the collection is tenured. That garbage caused a full GC every few seconds, with pauses of
 * 10 ms or more.
 */
export function emptied<T extends Set<unknown> | Map<unknown, unknown>>(old: T): T {
  if (old.size === 0) return old;
  return (old instanceof Set ? new Set() : new Map()) as T;
}

/** Empties a list. A short one keeps its memory, which `length = 0` would free in a slow native call. */
export function emptyList(list: number[]): void {
  if (list.length > 16) list.length = 0;
  while (list.length > 0) list.pop();
}
