import { readFileSync } from "node:fs";
import { join } from "node:path";

/**
 * Returns the memory limit of the process' container, or Infinity if there is none. `reportedBytes` is the
 * result of `process.constrainedMemory()`, which is not enough: it misses a limit on a parent cgroup, and with
 * cgroup v1 it reports a reservation (`docker run --memory-reservation`) as a limit. `root` is for tests.
 */
export function containerLimit(reportedBytes: number | undefined, root: string = "/"): number {
  const groups = read(join(root, "proc/self/cgroup"));
  const v1 = /^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(.*)$/m.exec(groups)?.[1];
  const mount = join(root, v1 === undefined ? "sys/fs/cgroup" : "sys/fs/cgroup/memory");
  const names = (v1 ?? /^0::(.*)$/m.exec(groups)?.[1] ?? "").split("/").filter((name) => name !== "..");
  // A container often has its own cgroup at the mount point, so the deeper directories need not exist.
  const directories = names.map((_, depth) => join(mount, ...names.slice(0, depth + 1)));
  const valuesOf = (file: string): number[] => directories.map((path) => Number(read(join(path, file))));
  // Above memory.high, a process without swap is throttled until it is useless.
  const files = v1 === undefined ? ["memory.max", "memory.high"] : ["memory.limit_in_bytes"];
  const values = files.flatMap(valuesOf);
  if (reportedBytes !== undefined && !valuesOf("memory.soft_limit_in_bytes").includes(reportedBytes))
    values.push(reportedBytes);
  return Math.min(...values.filter((bytes) => bytes > 0));
}

/** Returns the text of a file, or "" if it cannot be read. */
function read(path: string): string {
  try {
    return readFileSync(path, "latin1");
  } catch {
    return "";
  }
}
