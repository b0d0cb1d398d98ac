import { type ChildProcess, execFileSync, type StdioOptions } from "node:child_process";
import { accessSync, constants } from "node:fs";
import { availableParallelism, homedir } from "node:os";
import { delimiter, join } from "node:path";
import { ManagedProcess } from "../test/support/managed-process.ts";

/** A CPU list in the format of `taskset -c`. */
export type Cores = string;

/** The measured server has its own core. The load generator and this program share another one. */
export const serverCore: Cores = "0";
export const loadCore: Cores = "1";
/**
 * In cluster benchmarks, all servers and the load generator share both cores, for kvorum and the peer alike.
 */
export const sharedCores: Cores = "0,1";

/** The programs that a run needs, with the Debian packages that provide them. */
const debianPackages = {
  taskset: "util-linux",
  "redis-server": "redis-server",
  "redis-benchmark": "redis-tools",
} as const;

/** Returns why the benchmark cannot run on this machine, or undefined if it can. */
export function whyImpossible(): string | undefined {
  if (process.platform !== "linux") return "the benchmark reads /proc: it needs Linux";
  if (availableParallelism() < 2)
    return "the benchmark needs two cores: one for the server and one for the load generator";
  const missing = Object.entries(debianPackages).filter(([program]) => !isInstalled(program));
  if (missing.length === 0) return undefined;
  const names = missing.map(([program]) => program).join(", ");
  return `missing: ${names}. On Debian: apt-get install ${missing.map(([, name]) => name).join(" ")}`;
}

export function isInstalled(program: string): boolean {
  return (process.env.PATH ?? "").split(delimiter).some((folder) => {
    try {
      accessSync(join(folder, program), constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}

/** Keeps this process, and any child that is not pinned explicitly, off the servers' core. */
export function leaveServerCore(): void {
  execFileSync("taskset", ["-acp", loadCore, String(process.pid)], { stdio: "ignore" });
}

/** Starts a program pinned to `cores`. taskset execs the program, so the child's pid is the program's. */
export function spawnPinned(cores: Cores, command: readonly string[], stdio: StdioOptions): ChildProcess {
  return new ManagedProcess(pinned(cores, command), { stdio }).process;
}

/** Prefixes a command with the taskset call that pins it to `cores`. */
export function pinned(cores: Cores, command: readonly string[]): string[] {
  return ["taskset", "-c", cores, ...command];
}

/** Formats a command for the report, with paths relative to the project or home folder. */
export function shown(command: readonly string[]): string {
  return command
    .map((word) => (word === process.execPath ? "node" : word.replace(`${process.cwd()}/`, "")))
    .map((word) => (word.startsWith(`${homedir()}/`) ? word.replace(homedir(), "~") : word))
    .map((word) => (/^[\w./:@%+,=~-]+$/.test(word) ? word : `'${word}'`))
    .join(" ");
}
