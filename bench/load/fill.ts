import { join } from "node:path";
import type { Target } from "./redis-benchmark.ts";
import { runLines } from "./run.ts";

export interface FillOptions {
  readonly from: number;
  readonly to: number;
  /** Whether every second key gets a TTL. */
  readonly withDeadlines?: boolean;
  /**
   * Whether each write waits for the previous reply, so that it becomes a separate entry in the server's log.
   */
  readonly oneByOne?: boolean;
  /** `onReport` is called with the current number of keys about every `reportEvery` keys. */
  readonly reportEvery?: number;
  readonly onReport?: (keys: number) => void;
}

const program = join(import.meta.dirname, "programs/fill.js");

/** Fills a server with 16-byte keys and 64-byte values as fast as it accepts them. */
export async function fill(server: Pick<Target, "port">, options: FillOptions): Promise<void> {
  await runLines(fillCommand(String(server.port), options), (line) => options.onReport?.(Number(line)));
}

export function fillCommand(port: string, options: FillOptions): string[] {
  const { from, to, withDeadlines = false, oneByOne = false, reportEvery } = options;
  return [
    process.execPath,
    program,
    ...["--port", port, "--from", String(from), "--to", String(to)],
    ...(withDeadlines ? ["--with-deadlines"] : []),
    ...(oneByOne ? ["--one-by-one"] : []),
    ...(reportEvery === undefined ? [] : ["--report-every", String(reportEvery)]),
  ];
}
