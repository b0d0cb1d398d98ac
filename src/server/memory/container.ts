import { youngHeapBytes } from "../../base/limits/budgets.ts";
import { limits } from "../../base/limits.ts";
import type { MemberMemory } from "../../engine/replicated-limits.ts";
import type { HostProcess } from "../../platform/process.ts";
import type { ServerSettings } from "../../settings/settings.ts";

/** Returns the memory that the process must stay within: `container-memory`, else the container's limit, else Infinity. */
export function containerBytesOf(
  { containerBytes }: Pick<ServerSettings, "containerBytes">,
  { memoryBytes, systemBytes }: HostProcess,
): number {
  return containerBytes || (memoryBytes < systemBytes ? memoryBytes : Number.POSITIVE_INFINITY);
}

/** The memory of a member that shares a container with a supervisor and other members. */
export interface MemoryShare {
  /** The limit from which the default `maxmemory` and the budgets follow; absent to keep the current one. */
  readonly containerBytes?: number | undefined;
  /** The limit for the garbage collector, which leaves out the supervisor and the copy of a split. */
  readonly collectorBytes: number;
}

/** Returns one of `shares` equal parts of a container's memory. */
export function memberShareOf(containerBytes: number, shares: number): number {
  return Math.max(Math.floor(containerBytes / shares), limits.containerBytesMin);
}

/** Returns a warning if the process is likely to exceed its container's memory limit, otherwise undefined. */
export function containerWarning(
  containerBytes: number,
  maxmemoryBytes: number,
  scope?: ServerSettings["maxmemoryScope"],
): string | undefined {
  const limit = `the container's memory limit of ${Math.round(containerBytes / 2 ** 20)} MiB`;
  const addsProcess = scope === "data" && maxmemoryBytes > 0;
  if (maxmemoryBytes + (addsProcess ? limits.programBytesMax : 0) >= containerBytes)
    return `maxmemory${addsProcess ? " plus the memory of the process" : ""} is not below ${limit}, so this node can be killed before it rejects writes: lower maxmemory, or leave it out`;
  if (containerBytes < limits.containerBytesSafe)
    return `heavy load can exceed ${limit}: allow at least ${limits.containerBytesSafe / 2 ** 20} MiB`;
  return undefined;
}

/** Returns the default of `maxmemory` for a container of this size, or 0 (no limit) for Infinity. */
export function defaultMaxmemoryFor(containerBytes: number): number {
  if (containerBytes === Number.POSITIVE_INFINITY) return 0;
  return Math.max(Math.floor(containerBytes * limits.containerDataShare), limits.defaultMaxmemoryBytesMin);
}

/** Returns the memory from which this member's budgets follow. */
export function memberMemoryOf(
  containerBytes: number,
  { heapBytesMax = Number.POSITIVE_INFINITY, oldHeapBytesMax }: HostProcess,
): MemberMemory {
  // The replicated budgets assume a young generation of `youngHeapBytes`, whatever size V8 has chosen.
  const bytes = oldHeapBytesMax === undefined ? heapBytesMax : oldHeapBytesMax + youngHeapBytes;
  const heapBytes = bytes < limits.heapBytesMin ? bytes : Number.POSITIVE_INFINITY;
  return { processBytes: containerBytes, heapBytes };
}
