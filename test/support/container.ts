import { spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { requireRight } from "./programs.ts";

/** Runs what stands behind it as the first process of a container: with processes and a network of its own. */
export const container: readonly string[] = [
  "unshare",
  ...["--map-root-user", "--net", "--pid", "--fork", "--mount-proc"],
];

/** Serves as the options of the tests that need containers. */
export const containers: { skip: string | false } = requireRight(
  spawnSync(container[0]!, [...container.slice(1), "true"]).status === 0,
  "make namespaces for processes and networks here",
  "the other tests show what can be shown within one container",
);

/** Sends a signal to what `container` has started; `container` ends behind it. */
export function killChildren(pid: number, signal: NodeJS.Signals): void {
  let children = "";
  try {
    children = readFileSync(`/proc/${pid}/task/${pid}/children`, "latin1");
  } catch {
    // The process has ended already.
  }
  for (const child of children.split(" ").filter(Boolean)) process.kill(Number(child), signal);
}
