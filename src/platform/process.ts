import { readFileSync } from "node:fs";
import { machine, release, totalmem, type } from "node:os";
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { containerLimit } from "./cgroup.ts";
import { systemClock } from "./clock.ts";
import { allocateReleasable, totalMappedBytes } from "./mapped-memory.ts";
import { oldHeapBytesOf } from "./old-heap.ts";
import { realLoopUsage, realRunningMs } from "./real-time.ts";
import { timerObservers } from "./system-timers.ts";

/** Metrics (for INFO) and resource limits of the process in which a node runs. */
export interface HostProcess {
  readonly id: number;
  /** The operating system name, release and architecture, such as "Linux 6.1.0 x86_64". */
  readonly system: string;
  /** Total physical memory of the machine. */
  readonly systemBytes: number;
  /**
   * Memory available to the process: the container's limit if there is one, otherwise the machine's total.
   */
  readonly memoryBytes: number;
  /** Maximum size of the JavaScript heap; absent if it is unknown. */
  readonly heapBytesMax?: number;
  /** The part of `heapBytesMax` for long-lived objects; absent if it is unknown. */
  readonly oldHeapBytesMax?: number | undefined;
  /** Maximum number of open files and connections (`ulimit -n`); absent if there is no limit. */
  readonly openFilesMax?: number;
  /** Resident set size (RSS) of the process. */
  residentBytes(): number;
  /** The garbage-collected memory; absent if the embedding program does not let the node control it. */
  readonly heap?: Heap | undefined;
  /** CPU time that the process has used. */
  cpuSeconds(): { readonly user: number; readonly system: number };
  /** CPU time that this thread has used; undefined if the platform does not report it. */
  threadCpuSeconds?(): ReturnType<HostProcess["cpuSeconds"]>;
  /** The number of event loop iterations, and the time that they took without waiting. */
  loopUsage?(): { readonly iterations: number; readonly busyMs: number };
  /** The path of the Node.js executable. */
  readonly executable?: string;
  /** Starts measuring event loop delay. */
  watchLoop(): LoopWatch;
}

export interface Heap {
  /** The bytes of JavaScript objects and buffers, including unreachable ones. */
  allocatedBytes(): number;
  /** Runs a full garbage collection. */
  collect(): void;
  /**
   * Allocates a large, long-lived buffer whose memory returns to the system when it is collected.
   * `isReplacement` means that such a buffer has just been freed.
   */
  readonly allocate?: (bytes: number, isReplacement: boolean) => Buffer;
}

export interface LoopWatch {
  /** The longest event loop delay since measuring started or was last reset. */
  readonly delayMsMax: number;
  /** The longest event loop delay in the last 60 to 90 seconds. */
  readonly recentDelayMsMax: number;
  reset(): void;
  stop(): void;
}

let memoryBytes: number | undefined;

export const systemProcess: HostProcess = {
  id: process.pid,
  system: `${type()} ${release()} ${machine()}`,
  systemBytes: totalmem(),
  get memoryBytes() {
    memoryBytes ??= Math.min(containerLimit(process.constrainedMemory()), totalmem());
    return memoryBytes;
  },
  get heapBytesMax() {
    return getHeapStatistics().heap_size_limit;
  },
  get oldHeapBytesMax() {
    const options = [process.env.NODE_OPTIONS, ...process.execArgv].join(" ");
    return oldHeapBytesOf(options, systemProcess.memoryBytes, systemProcess.heapBytesMax!);
  },
  get openFilesMax() {
    return readOpenFilesMax();
  },
  residentBytes: () => process.memoryUsage.rss(),
  heap: {
    allocatedBytes() {
      const { used_heap_size, total_heap_size, external_memory } = getHeapStatistics();
      heapPeakBytes = Math.max(heapPeakBytes, total_heap_size);
      return used_heap_size + external_memory + totalMappedBytes();
    },
    collect,
    allocate: allocateReleasable,
  },
  cpuSeconds: () => secondsOf(process.cpuUsage()),
  threadCpuSeconds: () => secondsOf(process.threadCpuUsage()),
  loopUsage: realLoopUsage,
  executable: process.execPath,
  watchLoop,
};

function secondsOf({ user, system }: NodeJS.CpuUsage): ReturnType<HostProcess["cpuSeconds"]> {
  return { user: user / 1e6, system: system / 1e6 };
}

let gc: NodeJS.GCFunction | undefined = globalThis.gc;
/** The largest size of the heap that was seen since V8 last returned its free pages to the system. */
let heapPeakBytes = 0;
/** Returning the free pages takes two further collections, which is not worthwhile for less than this. */
const returnedBytesMin = 16 * 2 ** 20;

function collect(): void {
  if (gc === undefined) {
    // The flag adds `gc` only to contexts that are created while it is set.
    setFlagsFromString("--expose-gc");
    gc = runInNewContext("gc") as NodeJS.GCFunction;
    setFlagsFromString("--no-expose-gc");
  }
  gc();
  // An ordinary collection keeps the freed pages resident, where buffers cannot reuse them.
  if (heapPeakBytes - getHeapStatistics().total_heap_size >= returnedBytesMin) {
    gc({ type: "major", execution: "sync", flavor: "last-resort" });
    heapPeakBytes = 0;
  }
  // Another thread frees the buffers. A minor collection waits for it.
  gc(true);
}

/** Reads the open files limit. Node.js raises it to the hard limit at startup. */
function readOpenFilesMax(): number {
  if (process.platform === "win32") return Number.POSITIVE_INFINITY;
  if (process.platform === "linux") {
    const limit = /^Max open files +(\d+)/m.exec(readFileSync("/proc/self/limits", "latin1"));
    return Number(limit?.[1] ?? Number.POSITIVE_INFINITY);
  }
  // Without `excludeNetwork`, generating the report does a reverse DNS lookup for every connected host.
  const report = process.report as NodeJS.ProcessReport & { excludeNetwork: boolean };
  const { excludeNetwork } = report;
  report.excludeNetwork = true;
  const { userLimits } = report.getReport() as unknown as {
    readonly userLimits?: { readonly open_files?: { readonly soft: number | "unlimited" } };
  };
  report.excludeNetwork = excludeNetwork;
  const limit = userLimits?.open_files?.soft;
  return typeof limit === "number" ? limit : Number.POSITIVE_INFINITY;
}

/** Length of one measurement period. `recentDelayMsMax` covers the current period and the previous two. */
const periodMs = 30_000;

/**
 * Measures event loop delay as how late the node's existing periodic timers fire. A dedicated sampling timer
 * would wake up an idle node.
 */
function watchLoop(): LoopWatch {
  let resetMs = realRunningMs();
  let currentMs = 0;
  let earlierMs = 0;
  let periodsMs: number[] = [];
  const observe = (dueMs: number): void => {
    currentMs = Math.max(currentMs, realRunningMs() - Math.max(dueMs, resetMs));
  };
  timerObservers.add(observe);
  const periods = systemClock.every(periodMs, () => {
    earlierMs = Math.max(earlierMs, currentMs);
    periodsMs = [...periodsMs.slice(-1), currentMs];
    currentMs = 0;
  });
  return {
    get delayMsMax() {
      return Math.max(earlierMs, currentMs);
    },
    get recentDelayMsMax() {
      return Math.max(...periodsMs, currentMs);
    },
    reset() {
      resetMs = realRunningMs();
      currentMs = 0;
      earlierMs = 0;
      periodsMs = [];
    },
    stop() {
      periods.cancel();
      timerObservers.delete(observe);
    },
  };
}
