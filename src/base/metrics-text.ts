import type { Histogram } from "./histogram.ts";

export type Labels = Readonly<Record<string, string>>;

/** Builds metrics output in the Prometheus text exposition format. */
export class MetricsText {
  #text = "";

  /** Adds a gauge: a metric that can go up and down. */
  gauge(name: string, help: string, ...samples: readonly Sample[]): this {
    return this.#family(name, "gauge", help, samples);
  }

  /**
   * Adds a counter: a metric that only increases until the node restarts. By convention its name ends in
   * `_total`.
   */
  counter(name: string, help: string, ...samples: readonly Sample[]): this {
    return this.#family(name, "counter", help, samples);
  }

  /** Adds a histogram of durations in seconds. The buckets grow by a factor of four, from 16 µs to 17 s. */
  histogram(name: string, help: string, ...samples: readonly HistogramSample[]): this {
    return this.histogramWith(defaultBounds, name, help, ...samples);
  }

  /** Adds a histogram of durations whose buckets have these upper bounds, in seconds. */
  histogramWith(
    bounds: readonly number[],
    name: string,
    help: string,
    ...samples: readonly HistogramSample[]
  ): this {
    if (samples.length === 0) return this;
    this.#head(name, "histogram", help);
    for (const [times, labels = {}] of samples) {
      for (const bound of bounds)
        this.#line(
          `${name}_bucket`,
          { ...labels, le: String(bound) },
          times.countUpTo(Math.log2(bound * 1e6)),
        );
      this.#line(`${name}_bucket`, { ...labels, le: "+Inf" }, times.count);
      this.#line(`${name}_sum`, labels, times.sumMs / 1000);
      this.#line(`${name}_count`, labels, times.count);
    }
    return this;
  }

  toString(): string {
    return this.#text;
  }

  #family(name: string, type: string, help: string, samples: readonly Sample[]): this {
    if (samples.length > 0) this.#head(name, type, help);
    for (const [value, labels = {}] of samples) this.#line(name, labels, Number(value));
    return this;
  }

  #head(name: string, type: string, help: string): void {
    this.#text += `# HELP ${name} ${help}\n# TYPE ${name} ${type}\n`;
  }

  #line(name: string, labels: Labels, value: number): void {
    const pairs = Object.entries(labels).map(([label, text]) => `${label}="${escaped(text)}"`);
    this.#text += `${name}${pairs.length === 0 ? "" : `{${pairs.join()}}`} ${value}\n`;
  }
}

/** A metric value, and the labels that distinguish it from other samples of the same metric. */
export type Sample = readonly [value: number | boolean, labels?: Labels];

type HistogramSample = readonly [times: Histogram, labels?: Labels];

const defaultBounds = Array.from({ length: 11 }, (_, i) => 4 ** (i + 2) / 1e6);

function escaped(text: string): string {
  return text.replaceAll("\\", "\\\\").replaceAll('"', '\\"').replaceAll("\n", "\\n");
}
