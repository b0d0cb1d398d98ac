import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { requireRight } from "./programs.ts";

/**
 * A command prefix that runs a program as PID 1 of a container, with its own process and network namespaces.
 */
export const container: readonly string[] = [
  "unshare",
  ...["--map-root-user", "--net", "--pid", "--fork", "--mount-proc"],
];

/** Test options that skip a test if containers cannot be created. */
export const containers: { skip: string | false } = requireRight(
  spawnSync(container[0]!, [...container.slice(1), "true"]).status === 0,
  "make namespaces for processes and networks here",
  "the other tests show what can be shown within one container",
);

/** Sends a signal to the children of the `container` process `pid`, which exits once they have. */
export function killChildren(pid: number, signal: NodeJS.Signals): void {
  let children = "";
  try {
    children = readFileSync(`/proc/${pid}/task/${pid}/children`, "latin1");
  } catch {
    // The process has ended already.
  }
  for (const child of children.split(" ").filter(Boolean)) process.kill(Number(child), signal);
}
