/**
 * The access times of the most recently read keys, in a table of fixed size. Each bucket fills a cache line with
 * (key hash, time) pairs, newest first. A time is a 32-bit counter that wraps around; 0 marks a free pair.
 *
 * A key that was dropped from a full bucket was read no later than the bucket's last key. So the table can report
 * a time that is too late, but never one that is too early.
 */
export class RecentReads {
  /** The operating system provides the memory when it is first written. */
  readonly #pairs = new Int32Array(buckets * bucketWords);

  /** Records a read that is at least as late as all others. */
  add(hash: number, time: number): void {
    this.#insertAt(bucketOf(hash), hash, time);
  }

  /** Records a read at any time, unless the table already reports a later one. */
  merge(hash: number, time: number): void {
    const pairs = this.#pairs;
    for (let at = bucketOf(hash), last = this.#find(hash); at <= last; at += 2)
      if (pairs[at + 1] === 0 || ((time - pairs[at + 1]!) | 0) > 0) {
        this.#insertAt(at, hash, time);
        return;
      }
  }

  /** The latest time at which the key may have been read; 0 if it was not. */
  timeOf(hash: number): number {
    return this.#pairs[this.#find(hash) + 1]!;
  }

  /** Whether `timeOf` is only an upper bound. */
  mayHaveDropped(hash: number): boolean {
    const at = this.#find(hash);
    return this.#pairs[at] !== hash && this.#pairs[at + 1] !== 0;
  }

  /** The position of the key's pair, or else of the last pair of its bucket. */
  #find(hash: number): number {
    let at = bucketOf(hash);
    for (const last = at + bucketWords - 2; at < last && this.#pairs[at] !== hash; ) at += 2;
    return at;
  }

  /** Moves the pairs from `first` on back by one, up to the key's previous pair or the end of the bucket. */
  #insertAt(first: number, hash: number, time: number): void {
    const pairs = this.#pairs;
    let movingHash = hash;
    let movingTime = time;
    for (let at = first, end = first | (bucketWords - 1); at < end; at += 2) {
      const nextHash = pairs[at]!;
      const nextTime = pairs[at + 1]!;
      pairs[at] = movingHash;
      pairs[at + 1] = movingTime;
      if (nextHash === hash) return;
      movingHash = nextHash;
      movingTime = nextTime;
    }
  }
}

function bucketOf(hash: number): number {
  return (hash & (buckets - 1)) * bucketWords;
}

/** The table takes 1 MiB. Its buckets begin to fill at about 25,000 keys. */
const buckets = 1 << 14;
const bucketWords = 16;
