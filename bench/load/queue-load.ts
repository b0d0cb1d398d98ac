import { join } from "node:path";
import { type Cores, loadCore, sharedCores } from "../programs.ts";
import { type Measured, measured, type Target } from "./redis-benchmark.ts";
import { run } from "./run.ts";

/** A queue workload: the generator's command, the number of elements that it processes, and its cores. */
export interface QueueLoad {
  readonly command: (port: string) => string[];
  readonly elements: number;
  readonly cores: Cores;
}

/** A load of `batches` batches, each with one element per blocked worker: see programs/queue-load.ts. */
export function elementsOf(kind: "list" | "stream", workers: number, batches: number): QueueLoad {
  const options = { "--kind": kind, "--workers": workers, "--batches": batches };
  return {
    command: (port) => programOf("queue-load", { ...options, "--port": port }),
    elements: workers * batches,
    cores: loadCore,
  };
}

/** A load of jobs, for a cluster that shares its cores with the generator: see programs/job-load.ts. */
export function jobsOf(library: "bullmq" | "consume", jobs: number, workerPort?: number): QueueLoad {
  const options = { "--library": library, "--jobs": jobs };
  return {
    command: (port) =>
      programOf("job-load", { ...options, "--port": port, "--worker-port": workerPort ?? port }),
    elements: jobs,
    cores: sharedCores,
  };
}

/** A load of GET requests to the REST port: see programs/rest-load.ts. */
export function restOf(
  rest: Record<"token" | "reply", string> & Record<"connections" | "requests", number>,
): QueueLoad {
  const options = Object.fromEntries(Object.entries(rest).map(([name, value]) => [`--${name}`, value]));
  return {
    command: (port) => programOf("rest-load", { ...options, "--port": port }),
    elements: rest.requests,
    cores: loadCore,
  };
}

/** Runs a queue load once. One operation is one element that is added and consumed. */
export function queueLoad(
  { port, pids }: Target,
  { command, elements, cores }: QueueLoad,
): Promise<Measured> {
  return measured(pids, elements, async () => JSON.parse(await run(command(String(port)), cores)));
}

function programOf(name: string, options: { readonly [name: string]: string | number }): string[] {
  const program = join(import.meta.dirname, `programs/${name}.js`);
  return [
    process.execPath,
    program,
    ...Object.entries(options).flatMap(([key, value]) => [key, String(value)]),
  ];
}
