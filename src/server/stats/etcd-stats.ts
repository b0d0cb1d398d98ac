import { Histogram } from "../../base/histogram.ts";
import type { MetricsText, Sample } from "../../base/metrics-text.ts";

export interface MethodStats {
  /** The method's gRPC path, such as /etcdserverpb.KV/Put. */
  readonly path: string;
  /** The method's name, such as KV/Put. */
  readonly method: string;
  readonly type: "unary" | "server_stream" | "bidi_stream";
  calls: number;
  /** The calls that were answered with an error. Those that the client canceled do not count. */
  failed: number;
  /** The finished calls, indexed by gRPC status code. */
  readonly handled: Float64Array;
  readonly times: Histogram;
}

const statusCodes = 17;
const ok = 0;
const canceled = 1;

/** Metrics for the calls and connections of the etcd API, over gRPC and the JSON gateway. */
export class EtcdStats {
  connections = 0;
  openConnections = 0;
  /** Bytes of gRPC request messages, and below of response messages. */
  receivedBytes = 0;
  sentBytes = 0;
  leaderChanges = 0;
  #leaderTerm = 0;
  readonly #methods = new Map<string, MethodStats>();

  /** Adds a method, so that its counters start at 0. */
  register(path: string, type: MethodStats["type"]): void {
    const counters = { calls: 0, failed: 0, handled: new Float64Array(statusCodes), times: new Histogram() };
    this.#methods.set(path, { path, method: path.split(".").at(-1)!, type, ...counters });
  }

  get methods(): MethodStats[] {
    return [...this.#methods.values()];
  }

  /** Records the start of a call to a registered method. */
  began(path: string): void {
    this.#methods.get(path)!.calls++;
  }

  /**
   * Records the end of a call with its gRPC status code. `ms` is its duration, or undefined if that does not
   * reflect the node's latency, as for streams.
   */
  ended(path: string, code: number, ms: number | undefined): void {
    const known = this.#methods.get(path);
    if (known === undefined) return;
    known.handled[code]!++;
    if (code !== ok && code !== canceled) known.failed++;
    if (ms !== undefined) known.times.add(ms);
  }

  /** Records that the leader of `term` is known. */
  sawLeader(term: number): void {
    if (term !== this.#leaderTerm) this.leaderChanges++;
    this.#leaderTerm = term;
  }

  writeTo(text: MetricsText): MetricsText {
    const all = this.methods.filter(({ calls }) => calls > 0);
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
