import { join } from "node:path";
import type { Server } from "../peers/server.ts";
import { run } from "./run.ts";

export interface OpenLoad {
  readonly requestsPerSecond: number;
  readonly connections: number;
  /** Requests use keys with an index below this number. These keys must exist. */
  readonly keys: number;
  /** The minimum duration. With a filler or a snapshot, the load continues until that is complete. */
  readonly seconds: number;
  readonly filler?: Filling;
  /** Whether to request a snapshot at the start. */
  readonly takesSnapshot?: boolean;
}

/** A range of keys that is written concurrently with the load. */
export interface Filling {
  readonly from: number;
  readonly to: number;
  readonly keysPerSecond: number;
}

export interface OpenLoopResult {
  readonly requests: number;
  readonly seconds: number;
  /** Latency measured from each request's scheduled send time. */
  readonly latencyMs: Readonly<Record<"p50" | "p99" | "p999" | "max", number>>;
  /** How late the generator sent requests. This part of the latency is not the server's. */
  readonly generatorLateMs: Readonly<Record<"p999" | "max", number>>;
  /** The maximum latency of the requests completed in each window of the run, in order. */
  readonly worstMs: readonly number[];
}

/** The length of one window of `worstMs`. */
export const windowMs = 100;

const program = join(import.meta.dirname, "programs/open-loop.js");

/** Runs an open-loop load against a server: see programs/open-loop.ts. */
export async function openLoop(server: Server, load: OpenLoad): Promise<OpenLoopResult> {
  return JSON.parse(await run(openLoopCommand(String(server.port), load))) as OpenLoopResult;
}

export function openLoopCommand(port: string, load: OpenLoad): string[] {
  const { requestsPerSecond, connections, keys, seconds, filler, takesSnapshot = false } = load;
  const numbers = {
    rate: requestsPerSecond,
    connections,
    keys,
    seconds,
    ...(filler && {
      "fill-from": filler.from,
      "fill-to": filler.to,
      "fill-rate": filler.keysPerSecond,
    }),
  };
  const words = Object.entries(numbers).flatMap(([name, value]) => [`--${name}`, String(value)]);
  if (takesSnapshot) words.push("--take-snapshot");
  // Use a large young generation, because the generator's garbage collections would look like server pauses.
  return [process.execPath, "--max-semi-space-size=64", program, "--port", port, ...words];
}
