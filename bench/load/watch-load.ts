import { join } from "node:path";
import { sharedCores } from "../programs.ts";
import type { ClosedTarget } from "./closed-load.ts";
import { type Measured, measured } from "./redis-benchmark.ts";
import { run } from "./run.ts";

export interface WatchLoad {
  readonly watchers: number;
  readonly changes: number;
  /** The client library to use. If absent, the generator sends gRPC calls directly. */
  readonly client?: "kvorum" | "etcd3";
}

const program = join(import.meta.dirname, "programs/watch-load.js");

/** Runs the watch load once: many watchers on one key. One operation is one change delivered to one watch. */
export function watchLoad({ ports, pids }: ClosedTarget, load: WatchLoad): Promise<Measured> {
  return measured(pids, load.watchers * load.changes, async () =>
    JSON.parse(await run(watchLoadCommand(ports.join(","), load), sharedCores)),
  );
}

export function watchLoadCommand(ports: string, { watchers, changes, client }: WatchLoad): string[] {
  const options = {
    "--ports": ports,
    "--watchers": watchers,
    "--changes": changes,
    ...(client && { "--client": client }),
  };
  return [
    process.execPath,
    program,
    ...Object.entries(options).flatMap(([name, value]) => [name, String(value)]),
  ];
}
