/**
 * Latency histogram with logarithmic buckets, from 1 µs upward. It uses constant memory, and the histograms
 * of several members can be summed.
 */
export class Histogram {
  count = 0;
  sumMs = 0;
  /** Bucket i counts the durations up to 2 ** (i / bucketsPerPower) µs that no earlier bucket counts. */
  readonly #counts = new Float64Array(lastBucket + 1);

  /** Records `times` events that each took `ms` milliseconds. */
  add(ms: number, times = 1): void {
    const micros = ms * 1000;
    const bucket = micros <= 1 ? 0 : Math.min(lastBucket, Math.ceil(Math.log2(micros) * bucketsPerPower));
    this.#counts[bucket]! += times;
    this.count += times;
    this.sumMs += ms * times;
  }

  /** Returns a new histogram of the events that are not in `earlier`, an earlier copy of this one. */
  minus(earlier: Histogram): Histogram {
    const rest = new Histogram();
    rest.count = this.count - earlier.count;
    rest.sumMs = this.sumMs - earlier.sumMs;
    for (let bucket = 0; bucket <= lastBucket; bucket++)
      rest.#counts[bucket] = this.#counts[bucket]! - earlier.#counts[bucket]!;
    return rest;
  }

  /**
   * Number of events that took at most 2 ** `power` µs. A fractional power is rounded to the nearest bucket.
   * From `powerMax` on, the count also includes all longer events.
   */
  countUpTo(power: number): number {
    const last = Math.min(lastBucket, Math.round(power * bucketsPerPower));
    let count = 0;
    for (let bucket = 0; bucket <= last; bucket++) count += this.#counts[bucket]!;
    return count;
  }

  /** Returns a count for each power of two. Element i covers durations above 2 ** (i - 1) µs, up to 2 ** i µs. */
  classes(): number[] {
    const classes = new Array<number>(powerMax + 1).fill(0);
    for (let bucket = 0; bucket <= lastBucket; bucket++)
      classes[Math.ceil(bucket / bucketsPerPower)]! += this.#counts[bucket]!;
    return classes;
  }

  /** Returns, for each non-empty element of `classes`, its upper bound in µs and the cumulative count. */
  steps(): [micros: number, count: number][] {
    return this.classes().flatMap((count, power) =>
      count === 0 ? [] : [[2 ** power, this.countUpTo(power)]],
    );
  }

  /** Returns the quantile `share` (0.99 for p99) in µs, as the upper bound of the bucket that contains it. */
  micros(share: number): number {
    const rank = Math.max(1, share * this.count);
    let count = 0;
    for (let bucket = 0; bucket <= lastBucket; bucket++) {
      count += this.#counts[bucket]!;
      if (count >= rank) return 2 ** (bucket / bucketsPerPower);
    }
    return 0;
  }
}

/** The highest bucket ends at 2 ** 36 µs, which is 19 hours. */
const powerMax = 36;
/** Each bucket is 4.4 % wider than the previous one, which bounds the error of a quantile. */
const bucketsPerPower = 16;
const lastBucket: number = powerMax * bucketsPerPower;
