import { join } from "node:path";
import type { Cores } from "../programs.ts";
import type { ClientKind } from "./clients.ts";
import type { MixLatencyMs } from "./mix-latency.ts";
import type { Report } from "./redis-benchmark.ts";
import { run } from "./run.ts";

export interface ClientLoad {
  readonly client: ClientKind;
  /** "mix" is 90 % GET and 10 % SET. */
  readonly command: "set" | "get" | "mix" | "range" | "transaction";
  /** Number of concurrent callers, each of which waits for its reply. */
  readonly callers: number;
  readonly keys: number;
  readonly requests: number;
}

export interface ClientMeasured extends Report {
  /** CPU time of the client process per operation. */
  readonly cpuMicrosPerOp: number;
  readonly mixMs?: MixLatencyMs;
  /** Bytes of JavaScript heap allocated per operation, including the caller's own allocations. */
  readonly allocatedBytesPerOp: number;
}

const program = join(import.meta.dirname, "programs/client-load.js");
/** A large young generation ensures that no garbage collection runs while allocations are measured. */
const flags = ["--expose-gc", "--max-semi-space-size=128", "--min-semi-space-size=128"];

export async function clientLoad(
  ports: readonly number[],
  load: ClientLoad,
  cores?: Cores,
): Promise<ClientMeasured> {
  return JSON.parse(await run(clientLoadCommand(ports.join(","), load), cores));
}

export function clientLoadCommand(ports: string, load: ClientLoad): string[] {
  const { client, command, callers, keys, requests } = load;
  return [
    ...[process.execPath, ...flags, program, "--client", client, "--ports", ports, "--command", command],
    ...["--callers", String(callers), "--keys", String(keys), "--requests", String(requests)],
  ];
}
