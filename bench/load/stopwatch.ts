import { createHistogram } from "node:perf_hooks";
import type { Report } from "./redis-benchmark.ts";

/** The fraction by which a generator extends its load before it starts the stopwatch, so that its own code is compiled. */
export const warmUpFraction = 0.2;

/** Measures a load inside its generator and prints the result in the format that `measured` parses. */
export class Stopwatch {
  readonly #latency = createHistogram();
  readonly #startMs = performance.now();

  record(latencyMs: number): void {
    this.#latency.record(Math.max(1, Math.round(latencyMs * 1_000)));
  }

  result(operations: number): Report {
    const seconds = (performance.now() - this.#startMs) / 1_000;
    const ms = (percent: number): number => this.#latency.percentile(percent) / 1_000;
    return {
      opsPerSecond: operations / seconds,
      latencyMs: { p50: ms(50), p95: ms(95), p99: ms(99), max: this.#latency.max / 1_000 },
    };
  }

  /** Prints the result. The servers' CPU time also covers the generator's warm-up, so its operations count too. */
  print(operations: number): void {
    console.log(
      JSON.stringify({ ...this.result(operations), operations: operations * (1 + warmUpFraction) }),
    );
  }
}
