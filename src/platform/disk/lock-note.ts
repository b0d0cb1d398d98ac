import { readFileSync } from "node:fs";
import { readFile, unlink, writeFile } from "node:fs/promises";
import { hostname } from "node:os";
import { join } from "node:path";

/** The lock holder, as recorded in the LOCK file of a data directory. */
export interface Holder {
  readonly pid: number;
  /** Process start time in clock ticks since boot, which detects PID reuse; "0" if unknown. */
  readonly started: string;
  /** The machine's boot ID; "0" if unknown. */
  readonly boot: string;
  readonly host: string;
  /**
   * Whether the process held the kernel lock on the directory. If so, acquiring that lock proves that the
   * process has exited.
   */
  readonly hasDirectory: boolean;
}

/**
 * Writes the LOCK file, for operators and older releases. Errors are ignored, because the lock also works
 * without the file (on a full or read-only disk).
 */
export async function writeNote(directory: string, hasDirectory: boolean): Promise<void> {
  await removeNote(directory);
  const text = [
    ...[
      `pid ${process.pid}`,
      `started ${startOf(process.pid) ?? "0"}`,
      `boot ${bootId()}`,
      `host ${hostname()}`,
    ],
    ...(hasDirectory ? ["lock directory"] : []),
  ];
  await writeFile(join(directory, "LOCK"), `${text.join("\n")}\n`, { flag: "wx", mode: 0o600 }).catch(
    () => {},
  );
}

export async function removeNote(directory: string): Promise<void> {
  await unlink(join(directory, "LOCK")).catch(() => {});
}

/** Reads the holder from the LOCK file. Returns undefined if the file is missing or malformed. */
export async function readNote(directory: string): Promise<Holder | undefined> {
  const text = await readFile(join(directory, "LOCK"), "latin1").catch(() => "");
  const match = /^pid (\d{1,10})\nstarted (\d+)\nboot (\S+)\n(?:host (.*)\n)?(lock directory\n)?/.exec(text);
  if (match === null) return undefined;
  const [, pid, started, boot, host = "", mark] = match;
  return { pid: Number(pid), started: started!, boot: boot!, host, hasDirectory: mark !== undefined };
}

/**
 * Whether the holder is still running. Processes in other containers or on other machines are not detected.
 */
export function isRunning({ pid, started, boot }: Holder): boolean {
  if (boot !== bootId()) return false;
  if (process.platform === "linux") return startOf(pid) === started;
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EPERM";
  }
}

/**
 * Returns a process's start time in clock ticks since boot, or undefined if it does not exist or has exited.
 */
function startOf(pid: number): string | undefined {
  const text = readProc(`/proc/${pid}/stat`);
  // Skip the program name, which may contain any character. Field 3 is the state, and field 22 the start
  // time.
  const fields = text.slice(text.lastIndexOf(")") + 2).split(" ");
  return /^[ZXx]$/.test(fields[0] ?? "") ? undefined : fields[19];
}

function bootId(): string {
  return readProc("/proc/sys/kernel/random/boot_id").trim() || "0";
}

function readProc(path: string): string {
  try {
    return readFileSync(path, "latin1");
  } catch {
    return "";
  }
}
