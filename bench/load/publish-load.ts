import { join } from "node:path";
import { type Measured, measured, type Target } from "./redis-benchmark.ts";
import { run } from "./run.ts";

export interface PublishLoad {
  /** Number of clients that receive each message. */
  readonly subscribers: number;
  readonly batches: number;
}

/** Messages per batch: see programs/publish-load.ts. */
const batch = 16;
const program = join(import.meta.dirname, "programs/publish-load.js");

/**
 * Runs the Pub/Sub load once. One operation is one published message, regardless of the number of
 * subscribers.
 */
export function publishLoad({ port, pids }: Target, load: PublishLoad): Promise<Measured> {
  return measured(pids, load.batches * batch, async () =>
    JSON.parse(await run(publishLoadCommand(String(port), load))),
  );
}

export function publishLoadCommand(port: string, { subscribers, batches }: PublishLoad): string[] {
  const options = { "--port": port, "--subscribers": subscribers, "--batches": batches };
  return [
    process.execPath,
    program,
    ...Object.entries(options).flatMap(([name, value]) => [name, String(value)]),
  ];
}
