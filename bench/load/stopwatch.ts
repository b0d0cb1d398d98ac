import { createHistogram } from "node:perf_hooks";
import type { Measured } from "./redis-benchmark.ts";

/** Measures a load inside its generator and prints the result in the format that `measured` parses. */
export class Stopwatch {
  readonly #latency = createHistogram();
  readonly #startMs = performance.now();

  record(latencyMs: number): void {
    this.#latency.record(Math.max(1, Math.round(latencyMs * 1_000)));
  }

  result(operations: number): Pick<Measured, "opsPerSecond" | "latencyMs"> {
    const seconds = (performance.now() - this.#startMs) / 1_000;
    const ms = (percent: number): number => this.#latency.percentile(percent) / 1_000;
    return {
      opsPerSecond: operations / seconds,
      latencyMs: { p50: ms(50), p95: ms(95), p99: ms(99), max: this.#latency.max / 1_000 },
    };
  }

  print(operations: number): void {
    console.log(JSON.stringify(this.result(operations)));
  }
}
