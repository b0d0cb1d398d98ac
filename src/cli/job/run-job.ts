import { spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";
import { hasTerminal } from "../../platform/terminal.ts";
import { JobProcesses } from "./job-processes.ts";

export interface JobOptions {
  /** Environment variables to set in addition to the inherited ones. */
  readonly environment: Readonly<Record<string, string>>;
  /** Time from SIGTERM to SIGKILL. */
  readonly graceMs: number;
}

/**
 * Runs a command and resolves with its exit code. If `stop` aborts or this program receives a signal, it
 * resolves only after all of the command's processes have exited. Rejects if the command cannot be started.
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
    // The terminal already delivers Ctrl-C to the other processes in the foreground group.
    if (signal === "SIGINT" && !detached) child.kill(signal);
    else processes.signal(signal);
  };
  for (const signal of signals) process.on(signal, forward);
  // Node.js can create a process group only with a new session. That would detach the command from its
  // terminal and break Ctrl-Z and the prompts of ssh and sudo.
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
 * Starts a watchdog shell that reads the command's PID, and kills the command if this program dies before
 * writing a second line. If the command has no process group of its own, pgrep finds its children, and each
 * process is stopped first so that it cannot fork.
 */
function startGuard(hasGroup: boolean): NodeJS.WritableStream {
  const end = hasGroup
    ? 'kill -s KILL -- "-$1"'
    : 'kill -s STOP "$1"; for child in $(pgrep -P "$1"); do end "$child"; done; kill -s KILL "$1"';
  const script = `end() { ${end}; }; read job && [ -n "$job" ] && { read over || end "$job"; }`;
  const guard = spawn("/bin/sh", ["-c", script], { stdio: ["pipe", "ignore", "ignore"], detached: true });
  // In a container without a shell, the command runs without the watchdog.
  guard.on("error", () => {});
  return guard.stdin.on("error", () => {});
}

const signals = ["SIGINT", "SIGTERM", "SIGHUP"] as const;
