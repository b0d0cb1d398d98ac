import { join } from "node:path";
import type { Cores } from "../programs.ts";
import { run } from "./run.ts";

/** Clients that all connect at once, and each send one PING. */
export interface Storm {
  readonly port: number;
  readonly clients: number;
  readonly usesTls: boolean;
  /** The timeout for connecting, which includes the TLS handshake. */
  readonly connectMs: number;
  /** The storm ends after this time, even if some clients have no reply. */
  readonly stormMsMax: number;
}

export interface StormResult {
  /** The time until the last client had its reply, or `stormMsMax`. */
  readonly elapsedMs: number;
  /** The number of clients without a reply at the end. */
  readonly unserved: number;
  /** The CPU time of the generator. */
  readonly generatorMs: number;
  /** The number of attempts that timed out or were reset. */
  readonly retries: number;
}

/** Runs a storm in its own process. */
export async function runStorm(storm: Storm, cores: Cores): Promise<StormResult> {
  const program = join(import.meta.dirname, "programs/storm.js");
  return JSON.parse(await run([process.execPath, program, JSON.stringify(storm)], cores));
}
