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
