import type { ChildProcess } from "node:child_process";
import { setTimeout } from "node:timers/promises";
import { type ProcessRow, readProcessTable } from "../../platform/process-table.ts";

/** A child command together with all its descendant processes. */
export class JobProcesses {
  readonly #child: ChildProcess;
  /** The PIDs found by the last scan. They remain part of the job even if their parents exit. */
  #known = new Set<number>();

  constructor(child: ChildProcess) {
    this.#child = child;
  }

  /**
   * Sends a signal to all processes of the job; signal 0 only checks that they exist. Returns whether any
   * process was reached.
   */
  signal(signal: NodeJS.Signals | 0): boolean {
    this.#known = this.#find();
    return [...this.#known].filter((id) => send(id, signal)).length > 0;
  }

  /**
   * Sends SIGTERM to all processes, then SIGKILL to those left after `graceMs`. Resolves when all have
   * exited.
   */
  async end(graceMs: number): Promise<void> {
    const killAtMs = performance.now() + graceMs;
    this.signal("SIGTERM");
    while (this.signal(performance.now() < killAtMs ? 0 : "SIGKILL")) await setTimeout(pollIntervalMs);
  }

  #find(): Set<number> {
    const { pid, exitCode, signalCode } = this.#child;
    const table = readProcessTable();
    const roots = table.filter((row) => this.#known.has(row.id) || row.group === pid || isOrphan(row, table));
    const found = new Set(roots.map(({ id }) => id));
    if (pid !== undefined && exitCode === null && signalCode === null) found.add(pid);
    // Iterating over a Set also visits elements added during the loop, so this finds all descendants.
    for (const id of found) for (const row of table) if (row.parent === id) found.add(row.id);
    return found;
  }
}

/**
 * Whether a process in this program's process group has been orphaned. Other commands in the same shell
 * pipeline share the group but are not orphans.
 */
function isOrphan({ group, parent }: ProcessRow, table: readonly ProcessRow[]): boolean {
  if (group !== process.pid || parent === process.ppid) return false;
  return !table.some((row) => row.id === parent && row.group === group);
}

/** Sends a signal to a process. Returns false if the process has exited or belongs to another user. */
function send(id: number, signal: NodeJS.Signals | 0): boolean {
  try {
    return process.kill(id, signal);
  } catch {
    return false;
  }
}

const pollIntervalMs = 50;
