/**
 * The access times of the most recently read keys, in a table of fixed size. Each bucket has eight
 * (key hash, time) pairs, newest first. A time is a 32-bit counter that wraps around; 0 marks a free pair.
 *
 * A key that was dropped from a full bucket was read no later than the bucket's last key. So the table can report
 * a time that is too late, but never one that is too early.
 *
 * Updating a bucket costs a cache miss, so the rate of updates is limited. Further reads only store their time in a
 * slot that several keys share, which is also an upper bound for each of them.
 */
export class RecentReads {
  /** The operating system provides the memory when it is first written. */
  readonly #pairs = new Int32Array(buckets * bucketWords);
  readonly #sharedTimes = new Int32Array(sharedSlots);
  /** The number of bucket updates that are allowed now, and the time at which that was last raised. */
  #updatesLeft = updatesMax;
  #refillTime = 0;

  /** Records a read that is at least as late as all others. */
  add(hash: number, time: number): void {
    if (time !== this.#refillTime) {
      const earned = ((time - this.#refillTime) >>> 0) * updatesPerTimeUnit;
      this.#updatesLeft = Math.min(updatesMax, this.#updatesLeft + earned) | 0;
      this.#refillTime = time;
    }
    if (this.#updatesLeft === 0) this.#sharedTimes[hash & (sharedSlots - 1)] = time;
    else {
      this.#updatesLeft--;
      this.#insertAt(bucketOf(hash), hash, time);
    }
  }

  /** Records a read at any time, unless the table already reports a later one. */
  merge(hash: number, time: number): void {
    const pairs = this.#pairs;
    for (let at = bucketOf(hash), last = this.#find(hash); at <= last; at += 2)
      if (isLater(time, pairs[at + 1]!)) {
        this.#insertAt(at, hash, time);
        return;
      }
  }

  /** The latest time at which the key may have been read; 0 if it was not. */
  timeOf(hash: number): number {
    const time = this.#pairs[this.#find(hash) + 1]!;
    const sharedTime = this.#sharedTimes[hash & (sharedSlots - 1)]!;
    return isLater(sharedTime, time) ? sharedTime : time;
  }

  /** Whether `timeOf` is only an upper bound. */
  isApproximate(hash: number): boolean {
    const at = this.#find(hash);
    return this.timeOf(hash) !== (this.#pairs[at] === hash ? this.#pairs[at + 1] : 0);
  }

  /** The position of the key's pair, or else of the last pair of its bucket. */
  #find(hash: number): number {
    let at = bucketOf(hash);
    for (const last = at + bucketWords - 2; at < last && this.#pairs[at] !== hash;) at += 2;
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

function isLater(time: number, other: number): boolean {
  return time !== 0 && (other === 0 || ((time - other) | 0) > 0);
}

function bucketOf(hash: number): number {
  return (hash & (buckets - 1)) * bucketWords;
}

/** The table takes 1 MiB. Its buckets begin to fill at about 25,000 keys. */
const buckets = 1 << 14;
const bucketWords = 16;
const sharedSlots = 1 << 15;
/** With a time unit of 16 ms, this is 20,000 updates per second, or about 0.3 % of a CPU core. */
const updatesPerTimeUnit = 320;
const updatesMax = 1 << 16;
