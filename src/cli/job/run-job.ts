import { spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";
import { hasTerminal } from "../../platform/terminal.ts";
import { JobProcesses } from "./job-processes.ts";

export interface JobOptions {
  /** Variables beside those of this program. */
  readonly environment: Readonly<Record<string, string>>;
  /** Time from SIGTERM to SIGKILL. */
  readonly graceMs: number;
}

/**
 * Runs a command and resolves with its exit code. If `stop` is aborted or this program gets a signal, no process of the command is left
 * by then. Rejects if the command cannot be started.
 */
export async function runJob(
  [file, ...args]: readonly string[],
  stop: AbortSignal,
  { environment, graceMs }: JobOptions,
): Promise<number> {
  let isInterrupted = false;
  let ending: Promise<void> | undefined;
  const end = (): void => {
    ending ??= processes.end(graceMs);
  };
  const forward = (signal: NodeJS.Signals): void => {
    isInterrupted = true;
    // A terminal sends Ctrl-C to the other processes by itself.
    if (signal === "SIGINT" && !detached) child.kill(signal);
    else processes.signal(signal);
  };
  for (const signal of signals) process.on(signal, forward);
  // Node.js makes a process group only with a new session, in which the command would lose its terminal: Ctrl-Z, prompts of ssh and sudo.
  const detached = process.platform !== "win32" && !hasTerminal();
  const guard = process.platform === "win32" ? undefined : startGuard(detached);
  let child: ReturnType<typeof spawn>;
  let processes: JobProcesses;
  try {
    child = spawn(file!, args, { stdio: "inherit", detached, env: { ...process.env, ...environment } });
    if (child.pid !== undefined) guard?.write(`${child.pid}\n`);
    processes = new JobProcesses(child);
    stop.addEventListener("abort", end);
    const [code, signal] = (await once(child, "close")) as [number | null, NodeJS.Signals];
    if (isInterrupted || code === null) end();
    await ending;
    return code ?? 128 + constants.signals[signal];
  } finally {
    guard?.end("\n");
    stop.removeEventListener("abort", end);
    for (const signal of signals) process.off(signal, forward);
  }
}

/**
 * Starts a shell that reads the id of the command, and kills the command if this program dies before it writes a second line. Without a
 * process group of its own, pgrep finds the command's children; each process is stopped first, so that it starts no more.
 */
function startGuard(hasGroup: boolean): NodeJS.WritableStream {
  const end = hasGroup
    ? 'kill -s KILL -- "-$1"'
    : 'kill -s STOP "$1"; for child in $(pgrep -P "$1"); do end "$child"; done; kill -s KILL "$1"';
  const script = `end() { ${end}; }; read job && [ -n "$job" ] && { read over || end "$job"; }`;
  const guard = spawn("/bin/sh", ["-c", script], { stdio: ["pipe", "ignore", "ignore"], detached: true });
  // In a container without a shell, the command runs unguarded.
  guard.on("error", () => {});
  return guard.stdin.on("error", () => {});
}

const signals = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
