import { createHistogram, type RecordableHistogram } from "node:perf_hooks";

type Percentiles = Readonly<Record<"p50" | "p90" | "p99", number>>;

/** The latencies of the reads and of the writes in a mix. */
export type MixLatencyMs = Readonly<Record<"get" | "set", Percentiles>>;

/** Records the latencies of reads and writes separately. */
export class MixLatency {
  readonly #get: RecordableHistogram = createHistogram();
  readonly #set: RecordableHistogram = createHistogram();

  /** `micros` is a positive integer. */
  record(isWrite: boolean, micros: number): void {
    (isWrite ? this.#set : this.#get).record(micros);
  }

  /** Undefined if the load was not a mix. */
  get ms(): MixLatencyMs | undefined {
    if (this.#get.count === 0 || this.#set.count === 0) return undefined;
    return { get: percentilesOf(this.#get), set: percentilesOf(this.#set) };
  }
}

function percentilesOf(histogram: RecordableHistogram): Percentiles {
  const ms = (percent: number): number => histogram.percentile(percent) / 1_000;
  return { p50: ms(50), p90: ms(90), p99: ms(99) };
}
