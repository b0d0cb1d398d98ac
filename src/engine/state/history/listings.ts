/** Clients that read in pages at the same time, each with one place. */
const placesMax = 256;
/** Of the keys that name a place, as characters: longer ones are counted anew. */
const placeLengthMax = 2_048;

/**
 * How many keys are left of ranges that clients read in pages. With each page etcd tells how many keys the range has from there on.
 * All pages show the revision of the first one, and what a range had at an earlier revision is counted through all changes since
 * then. Behind a page it is known without that: a revision never changes.
 */
export class Listings {
  readonly #left = new Map<string, number>();

  /** Notes how many keys a range has behind a page, whose last key is `last`. Clients go on from that key with a zero behind it. */
  noteBehind(revision: number, last: Buffer, to: Buffer | undefined, left: number): void {
    this.#note(placeOf(revision, `${last.toString("latin1")}\0`, to), left);
  }

  /** Notes how many keys a range has at a revision. */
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
