import type { Histogram } from "../base/histogram.ts";
import { limits } from "../base/limits.ts";
import type { ServerContext } from "../server/context.ts";
import type { Sample } from "./api.ts";

/** Per-second metrics of the last few minutes, for the dashboard's charts. */
export class Samples {
  readonly #server: ServerContext;
  readonly #writes = new HistogramDelta();
  readonly #disk = new HistogramDelta();
  readonly #samples: Sample[] = [];
  #commands: number;
  #errors: number;

  constructor(server: ServerContext) {
    this.#server = server;
    this.#commands = server.stats.commandsProcessed;
    this.#errors = server.stats.errorReplies;
  }

  /** Records a sample. Called once per second. */
  take(): void {
    const { stats, clock, replica } = this.#server;
    const { commandsProcessed, errorReplies } = stats;
    const writes = this.#writes.since(replica.writeTimes);
    const disk = this.#disk.since(replica.persistence?.logWriteTimes);
    this.#samples.push({
      atMs: clock.wallMs(),
      // A counter that has decreased was reset by CONFIG RESETSTAT.
      commands: commandsProcessed - (commandsProcessed < this.#commands ? 0 : this.#commands),
      errors: errorReplies - (errorReplies < this.#errors ? 0 : this.#errors),
      writeMs: writes(0.5),
      slowWriteMs: writes(0.99),
      diskMs: disk(0.99),
    });
    this.#commands = commandsProcessed;
    this.#errors = errorReplies;
    if (this.#samples.length > limits.httpSamplesMax) this.#samples.shift();
  }

  /** Returns the samples taken after the timestamp `ms`. */
  since(ms: number): Sample[] {
    return this.#samples.filter(({ atMs }) => atMs > ms);
  }
}

/** Tracks what has been added to a histogram since the previous sample. */
class HistogramDelta {
  #before: readonly number[] = [];

  /**
   * Returns a function that maps a quantile (0 to 1) to the latency in milliseconds of the observations added
   * since the last call, or to null if there are none.
   */
  since(histogram: Histogram | undefined): (quantile: number) => number | null {
    const counts = histogram?.classes() ?? [];
    const isNew = counts.some((count, power) => count < (this.#before[power] ?? 0));
    const added = isNew ? counts : counts.map((count, power) => count - (this.#before[power] ?? 0));
    this.#before = counts;
    const sum = added.reduce((a, b) => a + b, 0);
    return (quantile) => (sum === 0 ? null : timeOf(added, quantile * sum));
  }
}

/**
 * Returns the latency in milliseconds of the observation with rank `wanted`. `counts[i]` is the bucket that
 * ends at 2^i µs. Interpolates linearly within a bucket, so that the chart does not jump between bucket
 * boundaries.
 */
function timeOf(counts: readonly number[], wanted: number): number {
  let sum = 0;
  for (const [power, count] of counts.entries()) {
    if (count > 0 && sum + count >= wanted) {
      const [from, to] = [power === 0 ? 0 : 2 ** (power - 1), 2 ** power];
      return Math.round(from + ((to - from) * (wanted - sum)) / count) / 1000;
    }
    sum += count;
  }
  return 2 ** (counts.length - 1) / 1000;
}
