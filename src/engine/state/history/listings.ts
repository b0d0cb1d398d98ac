/** The most cached counts. Each client that is paging through a range needs one. */
const placesMax = 256;
/** The longest cache key, in characters. Ranges with longer bounds are not cached. */
const placeLengthMax = 2_048;

/**
 * Caches how many keys remain in ranges that clients read page by page. Each etcd page reports the number of
 * keys from its start to the end of the range. All pages use the revision of the first, and counting at an
 * earlier revision scans all changes since then. The count after a page is known without that scan, and never
 * changes.
 */
export class Listings {
  readonly #left = new Map<string, number>();

  /**
   * Caches that `left` keys remain after a page whose last key is `last`. Clients continue from that key with
   * a zero byte appended.
   */
  noteBehind(revision: number, last: Buffer, to: Buffer | undefined, left: number): void {
    this.#note(placeOf(revision, `${last.toString("latin1")}\0`, to), left);
  }

  /** Caches how many keys a range has at a revision. */
  note(revision: number, from: Buffer, to: Buffer | undefined, count: number): void {
    this.#note(placeOf(revision, from.toString("latin1"), to), count);
  }

  #note(place: string, left: number): void {
    if (place.length > placeLengthMax) return;
    this.#left.delete(place);
    this.#left.set(place, left);
    if (this.#left.size > placesMax) this.#left.delete(this.#left.keys().next().value!);
  }

  /** The number of keys of a range at a revision, if it is known. */
  find(revision: number, from: Buffer, to: Buffer | undefined): number | undefined {
    return this.#left.get(placeOf(revision, from.toString("latin1"), to));
  }
}

function placeOf(revision: number, from: string, to: Buffer | undefined): string {
  return `${revision} ${from.length} ${from}${to === undefined ? "" : ` ${to.toString("latin1")}`}`;
}
