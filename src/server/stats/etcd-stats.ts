import { Histogram } from "../../base/histogram.ts";
import type { MetricsText, Sample } from "../../base/metrics-text.ts";

interface MethodStats {
  /** The method's name, such as KV/Put. */
  readonly method: string;
  calls: number;
  failed: number;
  readonly times: Histogram;
}

/** Metrics for the calls and connections of the etcd API, over gRPC and the JSON gateway. */
export class EtcdStats {
  connections = 0;
  openConnections = 0;
  /** Metrics by gRPC method path. Contains only valid methods that have been called. */
  readonly #methods = new Map<string, MethodStats>();

  /** Records the start of a call. */
  began(path: string): void {
    const known = this.#methods.get(path);
    if (known !== undefined) known.calls++;
    else
      this.#methods.set(path, {
        method: path.split(".").at(-1)!,
        calls: 1,
        failed: 0,
        times: new Histogram(),
      });
  }

  /**
   * Records the end of a call. `ms` is its duration, or undefined if that does not reflect the node's
   * latency, as for streams.
   */
  ended(path: string, isFailed: boolean, ms: number | undefined): void {
    const known = this.#methods.get(path);
    if (known === undefined) return;
    if (isFailed) known.failed++;
    if (ms !== undefined) known.times.add(ms);
  }

  writeTo(text: MetricsText): MetricsText {
    const all = [...this.#methods.values()];
    return text
      .gauge("kvorum_etcd_clients", "Connected clients of etcd's API.", [this.openConnections])
      .counter("kvorum_etcd_connections_total", "Connections to etcd's API.", [this.connections])
      .counter(
        "kvorum_etcd_calls_total",
        "Calls of etcd's API.",
        ...all.map(({ method, calls }): Sample => [calls, { method }]),
      )
      .counter(
        "kvorum_etcd_calls_failed_total",
        "Calls of etcd's API that were answered with an error.",
        ...all.map(({ method, failed }): Sample => [failed, { method }]),
      )
      .histogram(
        "kvorum_etcd_call_duration_seconds",
        "Time from a call until its answer. Streams, and calls that wait for a lock, are left out.",
        ...all
          .filter(({ times }) => times.count > 0)
          .map(({ method, times }) => [times, { method }] as const),
      );
  }
}
