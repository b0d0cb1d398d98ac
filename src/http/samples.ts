import { Histogram } from "../base/histogram.ts";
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

const empty = new Histogram();

/** Tracks what has been added to a histogram since the previous sample. */
class HistogramDelta {
  #source = empty;
  #before = empty;

  /**
   * Returns a function that maps a quantile (0 to 1) to the latency in milliseconds of the observations added
   * since the last call, or to null if there are none.
   */
  since(histogram: Histogram = empty): (quantile: number) => number | null {
    const added = histogram.minus(histogram === this.#source ? this.#before : empty);
    this.#source = histogram;
    this.#before = histogram.minus(empty);
    return (quantile) => (added.count === 0 ? null : Math.round(added.micros(quantile)) / 1000);
  }
}
