import { readFileSync } from "node:fs";

/** The unit of CPU times in /proc. */
const ticksPerSecond = 100;

/** A process with its descendants. These and the CPU times are read from /proc, so they are known only on Linux. */
export class ProcessTree {
  readonly #pid: number;
  /** The CPU time of each process when it was last sampled. */
  readonly #ticks = new Map<number, number>();
  /** The most CPU time in one sample, including that of children that had exited. */
  #cumulativeTicks = 0;

  constructor(pid: number) {
    this.#pid = pid;
  }

  /** The larger of two lower bounds: one misses short-lived processes, and the other misses orphans. */
  get cpuSeconds(): number {
    const sampled = [...this.#ticks.values()].reduce((sum, ticks) => sum + ticks, 0);
    return Math.max(sampled, this.#cumulativeTicks) / ticksPerSecond;
  }

  sample(): void {
    let cumulative = 0;
    for (const pid of this.#pids()) {
      const fields = readProcFile(`${pid}/stat`).split(") ").at(-1)!.split(" ");
      const [user, system, childUser, childSystem] = fields.slice(11, 15).map(Number);
      if (user === undefined) continue;
      this.#ticks.set(pid, user + system!);
      cumulative += user + system! + childUser! + childSystem!;
    }
    this.#cumulativeTicks = Math.max(this.#cumulativeTicks, cumulative);
  }

  kill(): void {
    for (const pid of this.#pids()) killIfRunning(pid);
  }

  /** Lists parents before their children. */
  #pids(): number[] {
    const pids = [this.#pid];
    for (const pid of pids) pids.push(...childrenOf(pid));
    return pids;
  }
}

/** Kills a process, or the process group `-pid` if `pid` is negative. */
export function killIfRunning(pid: number): void {
  try {
    process.kill(pid, "SIGKILL");
  } catch {
    // The process or its group has already exited.
  }
}

/** Returns the processes that the main thread of a process has started. */
export function childrenOf(pid: number): number[] {
  return (readProcFile(`${pid}/task/${pid}/children`).match(/\d+/g) ?? []).map(Number);
}

/** Reads a file under /proc. Returns "" if its process has exited. */
export function readProcFile(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, "utf8");
  } catch {
    return "";
  }
}
