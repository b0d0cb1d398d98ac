/**
 * Latency histogram with power-of-two buckets: up to 1 µs, 2 µs, 4 µs and so on. It uses constant memory, and
 * the histograms of several members can be summed.
 */
export class Histogram {
  count = 0;
  sumMs = 0;
  readonly #counts = new Float64Array(bucketCount);

  /** Records `times` events that each took `ms` milliseconds. */
  add(ms: number, times = 1): void {
    const micros = Math.ceil(ms * 1000);
    const bucket = micros <= 1 ? 0 : Math.min(bucketCount - 1, Math.ceil(Math.log2(micros)));
    this.#counts[bucket]! += times;
    this.count += times;
    this.sumMs += ms * times;
  }

  /** Number of events that took at most 2 ** `power` µs. The last bucket also includes all longer events. */
  countUpTo(power: number): number {
    let count = 0;
    for (let bucket = 0; bucket <= power; bucket++) count += this.#counts[bucket]!;
    return count;
  }

  /** Returns the count in each bucket. Bucket i covers durations above 2 ** (i - 1) µs, up to 2 ** i µs. */
  classes(): number[] {
    return [...this.#counts];
  }

  /** Returns, for each non-empty bucket, its upper bound in µs and the cumulative count. */
  steps(): [micros: number, count: number][] {
    const steps: [number, number][] = [];
    let count = 0;
    for (let bucket = 0; bucket < bucketCount; bucket++) {
      if (this.#counts[bucket] === 0) continue;
      count += this.#counts[bucket]!;
      steps.push([2 ** bucket, count]);
    }
    return steps;
  }

  /** Returns the quantile `share` (0.99 for p99) in µs, as the upper bound of the bucket that contains it. */
  micros(share: number): number {
    let power = 0;
    while (power < bucketCount - 1 && this.countUpTo(power) < share * this.count) power++;
    return 2 ** power;
  }

  clear(): void {
    this.count = 0;
    this.sumMs = 0;
    this.#counts.fill(0);
  }
}

/** Number of buckets. The last one starts at 2 ** 35 µs, which is over nine hours. */
const bucketCount = 37;
