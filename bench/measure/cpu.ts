import { readdirSync, readFileSync } from "node:fs";

/** USER_HZ, the unit of times in /proc, which is fixed by the Linux ABI. */
export const ticksPerSecond = 100;

/** CPU times of a process including all its threads, in ticks. */
export interface StatTimes {
  readonly own: number;
  /** CPU time of children that have exited and been reaped. */
  readonly endedChildren: number;
}

/** Reads user and system time out of /proc/PID/stat. */
export function parseStat(text: string): StatTimes {
  // The program name is in parentheses and may itself contain spaces and parentheses.
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
  const [user, system, childUser, childSystem] = fields.slice(11, 15).map(Number);
  return { own: user! + system!, endedChildren: childUser! + childSystem! };
}

/** Returns the total user and system time of these processes and all their descendants. */
export function cpuMicros(pids: readonly number[]): number {
  return micros(pids.reduce((sum, pid) => sum + ticksOf(pid), 0));
}

/**
 * Like `cpuMicros`, but from the scheduler's nanosecond counters, for loads that use only a few ticks. It omits
 * threads and children that have exited.
 */
export function preciseCpuMicros(pids: readonly number[]): number {
  let total = 0;
  for (const pid of pids) {
    for (const thread of readdirSync(`/proc/${pid}/task`))
      total += Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "latin1"), 10) / 1_000;
    total += preciseCpuMicros(childrenOf(pid));
  }
  return total;
}

/** Returns the CPU time of this process's children that have exited. */
export function endedChildrenMicros(): number {
  return micros(parseStat(readFileSync("/proc/self/stat", "latin1")).endedChildren);
}

function micros(ticks: number): number {
  return (ticks * 1_000_000) / ticksPerSecond;
}

function ticksOf(pid: number): number {
  const { own, endedChildren } = parseStat(readFileSync(`/proc/${pid}/stat`, "latin1"));
  return childrenOf(pid).reduce((sum, child) => sum + ticksOfChild(child), own + endedChildren);
}

/** Returns a child's CPU time, or 0 if it exits while being sampled. */
function ticksOfChild(pid: number): number {
  try {
    return ticksOf(pid);
  } catch {
    return 0;
  }
}

/** Each thread lists the children that it started. */
function childrenOf(pid: number): number[] {
  return readdirSync(`/proc/${pid}/task`).flatMap((thread) =>
    readFileSync(`/proc/${pid}/task/${thread}/children`, "latin1").split(" ").filter(Boolean).map(Number),
  );
}
