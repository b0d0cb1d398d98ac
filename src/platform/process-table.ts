import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync } from "node:fs";

export interface ProcessRow {
  readonly id: number;
  readonly parent: number;
  readonly group: number;
}

/**
 * Lists this machine's processes, excluding zombies. Returns an empty list if the information is unavailable.
 */
export function readProcessTable(): ProcessRow[] {
  return (process.platform === "linux" ? linesOfProc() : linesOfPs()).flatMap((line) => {
    const [id, state, parent, group] = line.trim().split(/\s+/);
    if (state === undefined || state.startsWith("Z")) return [];
    return [{ id: Number(id), parent: Number(parent), group: Number(group) }];
  });
}

/** Reads the process list from /proc, because minimal containers have no `ps`. */
function linesOfProc(): string[] {
  return orElse([], () => readdirSync("/proc"))
    .filter((name) => /^\d+$/.test(name))
    .map((id) => orElse("", () => readFileSync(`/proc/${id}/stat`, "latin1").replace(/\(.*\)/s, "")));
}

function linesOfPs(): string[] {
  const columns = ["pid=", "stat=", "ppid=", "pgid="].flatMap((column) => ["-o", column]);
  return spawnSync("ps", ["-A", ...columns], { encoding: "latin1" }).stdout?.split("\n") ?? [];
}

/** Returns `absent` if `read` throws, which happens when a process exits while the table is being read. */
function orElse<T>(absent: T, read: () => T): T {
  try {
    return read();
  } catch {
    return absent;
  }
}
