import { availableParallelism } from "node:os";
import { setFlagsFromString } from "node:v8";
import { pooledBytes } from "../base/memory/allocations.ts";
import { systemProcess } from "./process.ts";

/**
 * V8 starts a full collection when objects and buffers have grown by a share of the heap. A node's heap is small,
 * because its data is in buffers, so that would happen after every 10 MiB of writes. This is the share that V8
 * itself chooses for programs that allocate objects quickly.
 */
const rareCollections = "--heap-growing-percent=300";

/**
 * On a single core, the collector's four helper threads preempt the main thread for tens of milliseconds.
 * Without them, the main thread does the same work in steps of less than a millisecond. Parallel marking
 * must stay on: V8 aborts if both kinds of marking are turned off after it has started.
 */
const noHelperThreads: readonly string[] = ["--no-concurrent-marking", "--no-parallel-scavenge"];

/** V8's flags are not a stable interface, so later releases of Node.js keep their defaults. */
const nodeMajorMax = 26;

/** Configures V8's garbage collector for a process that runs nothing but a node. Call it once, at startup. */
export function tuneGarbageCollector(): void {
  // Each cached log entry could keep a whole block of the default pool, which has 64 KiB.
  Buffer.poolSize = Math.min(Buffer.poolSize, pooledBytes);
  const flags = collectorFlags(
    Number.parseInt(process.versions.node, 10),
    availableParallelism(),
    process.execArgv,
  );
  // A collection that began with helper threads must end before they are turned off.
  if (flags.some((flag) => noHelperThreads.includes(flag))) systemProcess.heap?.collect();
  for (const flag of flags) setFlagsFromString(flag);
}

/** Returns the V8 flags to set. There are none if the operator has configured the collector in `execArgv`. */
export function collectorFlags(nodeMajor: number, cores: number, execArgv: readonly string[]): string[] {
  const isConfigured = execArgv.some((flag) => /^--[\w-]*(growing|marking|scavenge|threaded)/.test(flag));
  if (isConfigured || nodeMajor > nodeMajorMax) return [];
  return [rareCollections, ...(cores === 1 ? noHelperThreads : [])];
}

/** The number of V8's compiler and collector threads that Node.js starts, whatever the number of cores. */
const helperThreadsMax = 4;

/**
 * Returns the environment for one of several nodes on a machine. With few cores it limits V8's helper threads,
 * which would preempt the main threads when all nodes compile at once, as in a split. The operator's value wins.
 */
export function withSharedCores(
  environment: NodeJS.ProcessEnv,
  cores: number = availableParallelism(),
): NodeJS.ProcessEnv {
  const threads = Math.min(helperThreadsMax, Math.ceil(cores / 2));
  return {
    ...environment,
    NODE_OPTIONS: `--v8-pool-size=${threads} ${environment.NODE_OPTIONS ?? ""}`.trimEnd(),
  };
}
