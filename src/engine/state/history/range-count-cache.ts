/** Maximum number of cached counts. Each client that is paging through a range needs one. */
const entriesMax = 256;
/** Maximum length of a cache key in characters. Ranges with longer bounds are not cached. */
const cacheKeyLengthMax = 2_048;

/**
 * Caches how many keys remain in ranges that etcd clients read page by page. Each page reports the number of
 * keys from its start to the end of the range, at the revision of the first page. Counting at a past revision
 * scans all changes since then. The count for the next page follows from the current page and never changes,
 * so caching it avoids that scan.
 */
export class RangeCountCache {
  readonly #counts = new Map<string, number>();

  /**
   * Caches that `left` keys remain after a page whose last key is `last`. Clients continue from that key with
   * a zero byte appended.
   */
  setRemaining(revision: number, last: Buffer, to: Buffer | undefined, left: number): void {
    this.#store(cacheKeyOf(revision, `${last.toString("latin1")}\0`, to), left);
  }

  /** Caches how many keys a range has at a revision. */
  set(revision: number, from: Buffer, to: Buffer | undefined, count: number): void {
    this.#store(cacheKeyOf(revision, from.toString("latin1"), to), count);
  }

  #store(cacheKey: string, left: number): void {
    if (cacheKey.length > cacheKeyLengthMax) return;
    this.#counts.delete(cacheKey);
    this.#counts.set(cacheKey, left);
    if (this.#counts.size > entriesMax) this.#counts.delete(this.#counts.keys().next().value!);
  }

  /** The number of keys of a range at a revision, if it is known. */
  find(revision: number, from: Buffer, to: Buffer | undefined): number | undefined {
    return this.#counts.get(cacheKeyOf(revision, from.toString("latin1"), to));
  }
}

function cacheKeyOf(revision: number, from: string, to: Buffer | undefined): string {
  return `${revision} ${from.length} ${from}${to === undefined ? "" : ` ${to.toString("latin1")}`}`;
}
