import { join } from "node:path";
import { sharedCores } from "../programs.ts";
import type { EtcdCommand } from "./etcd-requests.ts";
import { type Measured, measured } from "./redis-benchmark.ts";
import { run } from "./run.ts";
import type { Protocol } from "./write-lane.ts";

export interface ClosedLoad {
  readonly protocol: Protocol;
  /** The Redis protocol supports no transactions. */
  readonly command: EtcdCommand;
  readonly connections: number;
  readonly keys: number;
  readonly requests: number;
  /** Ends the load after this time, even if requests are left. */
  readonly seconds?: number;
  /** Whether to use each key once, in sequence, instead of random keys. */
  readonly inSequence?: boolean;
  /** Replaces one in this many GETs with a SET. Only for the Redis protocol. */
  readonly writeEvery?: number;
  /** The TTL that each of those SETs gives its key. */
  readonly ttlMs?: number;
  /** Sends requests at this average rate, instead of as fast as possible. */
  readonly requestsPerSecond?: number;
}

/** The servers of a load. Connections are distributed over the ports round-robin. */
export interface ClosedTarget {
  readonly ports: readonly number[];
  readonly pids: readonly number[];
}

const program = join(import.meta.dirname, "programs/closed-load.js");

/**
 * Runs a closed-loop load once. It is the equivalent of `redisBenchmark` for etcd, for mixes and for reads from several
 * members.
 */
export function closedLoad({ ports, pids }: ClosedTarget, load: ClosedLoad): Promise<Measured> {
  const command = closedLoadCommand(ports.join(","), load);
  return measured(pids, load.requests, async () => JSON.parse(await run(command, sharedCores)));
}

export function closedLoadCommand(ports: string, load: ClosedLoad): string[] {
  const { protocol, command, connections, keys, requests, writeEvery, inSequence = false } = load;
  const { ttlMs, requestsPerSecond, seconds } = load;
  return [
    ...[process.execPath, program, "--protocol", protocol, "--ports", ports, "--command", command],
    ...["--connections", String(connections), "--keys", String(keys), "--requests", String(requests)],
    ...(writeEvery === undefined ? [] : ["--write-every", String(writeEvery)]),
    ...(ttlMs === undefined ? [] : ["--ttl-ms", String(ttlMs)]),
    ...(requestsPerSecond === undefined ? [] : ["--rate", String(requestsPerSecond)]),
    ...(seconds === undefined ? [] : ["--seconds", String(seconds)]),
    ...(inSequence ? ["--in-sequence"] : []),
  ];
}
