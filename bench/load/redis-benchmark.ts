import { cpuMicros, endedChildrenMicros } from "../measure/cpu.ts";
import { type Cores, loadCore } from "../programs.ts";
import type { MixLatencyMs } from "./mix-latency.ts";
import { run } from "./run.ts";

export interface Load {
  /**
   * SET or GET of one value, or the arguments of another command, in which __rand_int__ becomes a number
   * below `keys`.
   */
  readonly command: "set" | "get" | readonly string[];
  readonly connections: number;
  /** Requests that a connection sends at once. */
  readonly pipeline: number;
  /** Number of distinct keys, from which each request picks one at random. */
  readonly keys: number;
  readonly valueBytes: number;
  readonly requests: number;
  /**
   * redis-benchmark options for TLS and authentication. If absent, connections are plaintext and
   * unauthenticated.
   */
  readonly login?: readonly string[];
}

/** Latency percentiles. With pipelining, they describe whole batches. */
export interface LatencyMs {
  readonly p50: number;
  readonly p95: number;
  readonly p99: number;
  readonly max: number;
}

export interface Measured {
  readonly opsPerSecond: number;
  readonly latencyMs: LatencyMs;
  readonly mixMs?: MixLatencyMs;
  /** CPU time of the server per operation, including all its threads and child processes. */
  readonly cpuMicrosPerOp: number;
  /** CPU time of each server process per operation. `cpuMicrosPerOp` is their sum. */
  readonly memberMicrosPerOp: readonly number[];
  /** CPU utilization of the server and of the generator. A value near 1 identifies the bottleneck. */
  readonly serverBusy: number;
  readonly generatorBusy: number;
}

/** The target of a load: a port, and the processes whose CPU time is measured. */
export interface Target {
  readonly port: number;
  readonly pids: readonly number[];
}

/** Runs redis-benchmark against a server once. */
export function redisBenchmark(server: Target, load: Load, cores: Cores = loadCore): Promise<Measured> {
  const command = redisBenchmarkCommand(String(server.port), load);
  return measured(server.pids, load.requests, async () => parseCsv(await run(command, cores)));
}

/** What a load generator prints. */
export interface Report extends Pick<Measured, "opsPerSecond" | "latencyMs"> {
  /** The number of operations, if the generator decides it. */
  readonly operations?: number;
}

/** Runs a load generator and measures the CPU usage of both it and the servers. */
export async function measured(
  pids: readonly number[],
  requests: number,
  generator: () => Promise<Report>,
): Promise<Measured> {
  const startedAt = performance.now();
  const serversBefore = pids.map((pid) => cpuMicros([pid]));
  const generatorBefore = endedChildrenMicros();
  const { operations = requests, ...report } = await generator();
  const elapsedMicros = (performance.now() - startedAt) * 1_000;
  const memberMicros = pids.map((pid, i) => cpuMicros([pid]) - serversBefore[i]!);
  const serverMicros = memberMicros.reduce((sum, micros) => sum + micros, 0);
  return {
    ...report,
    cpuMicrosPerOp: serverMicros / operations,
    memberMicrosPerOp: memberMicros.map((micros) => micros / operations),
    serverBusy: serverMicros / elapsedMicros,
    generatorBusy: (endedChildrenMicros() - generatorBefore) / elapsedMicros,
  };
}

export function redisBenchmarkCommand(port: string, load: Load): string[] {
  const { command } = load;
  const options = {
    "-p": port,
    ...(typeof command === "string" && { "-t": command }),
    "-d": load.valueBytes,
    "-r": load.keys,
    "-c": load.connections,
    "-P": load.pipeline,
    "-n": load.requests,
    "--precision": 3,
  };
  const words = Object.entries(options).flatMap(([name, value]) => [name, String(value)]);
  return [
    "redis-benchmark",
    ...words,
    ...(load.login ?? []),
    "--csv",
    ...(typeof command === "string" ? [] : command),
  ];
}

/** Reads the output of `redis-benchmark --csv` with one test. */
export function parseCsv(output: string): Report {
  const lines = output.split("\n").filter((line) => line.startsWith('"'));
  const [names, values, ...more] = lines.map((line) => line.slice(1, -1).split('","'));
  if (names === undefined || values === undefined || more.length > 0) {
    throw new Error(`redis-benchmark printed something else than one result:\n${output}`);
  }
  const column = (name: string): number => {
    const value = Number(values[names.indexOf(name)]);
    if (!(value >= 0)) throw new Error(`redis-benchmark printed no ${name}:\n${output}`);
    return value;
  };
  return {
    opsPerSecond: column("rps"),
    latencyMs: {
      p50: column("p50_latency_ms"),
      p95: column("p95_latency_ms"),
      p99: column("p99_latency_ms"),
      max: column("max_latency_ms"),
    },
  };
}
