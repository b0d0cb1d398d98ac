import type { ChildProcess } from "node:child_process";
import { setTimeout } from "node:timers/promises";
import { type ProcessRow, readProcessTable } from "../../platform/process-table.ts";

/** A command with all processes that it has started. */
export class JobProcesses {
  readonly #child: ChildProcess;
  /** The processes that were found last. They stay a part of the job when their parents end. */
  #known = new Set<number>();

  constructor(child: ChildProcess) {
    this.#child = child;
  }

  /** Sends a signal to all processes; 0 only looks for them. Returns whether it has reached any. */
  signal(signal: NodeJS.Signals | 0): boolean {
    this.#known = this.#find();
    return [...this.#known].filter((id) => send(id, signal)).length > 0;
  }

  /** Asks all processes to end, kills those that are left after `graceMs`, and resolves when none runs. */
  async end(graceMs: number): Promise<void> {
    const killAtMs = performance.now() + graceMs;
    this.signal("SIGTERM");
    while (this.signal(performance.now() < killAtMs ? 0 : "SIGKILL")) await setTimeout(lookEveryMs);
  }

  #find(): Set<number> {
    const { pid, exitCode, signalCode } = this.#child;
    const table = readProcessTable();
    const roots = table.filter((row) => this.#known.has(row.id) || row.group === pid || isOrphan(row, table));
    const found = new Set(roots.map(({ id }) => id));
    if (pid !== undefined && exitCode === null && signalCode === null) found.add(pid);
    // A loop over a set also visits what is added meanwhile.
    for (const id of found) for (const row of table) if (row.parent === id) found.add(row.id);
    return found;
  }
}

/** Whether a process in the group that this program leads has lost its parent. The other commands of a pipeline have not. */
function isOrphan({ group, parent }: ProcessRow, table: readonly ProcessRow[]): boolean {
  if (group !== process.pid || parent === process.ppid) return false;
  return !table.some((row) => row.id === parent && row.group === group);
}

/** Returns false if the process has ended, or belongs to another user. */
function send(id: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(id, signal);
  } catch {
    return false;
  }
}

const lookEveryMs = 50;
