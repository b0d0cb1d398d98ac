import { spawn } from "node:child_process";
import fs, { constants } from "node:fs";
import { promisify } from "node:util";
import { limits } from "../../base/limits.ts";

/** Result of requesting a kernel lock on a directory. The lock is released however the process exits. */
export type KernelLock =
  | { readonly state: "held"; release(): Promise<void> }
  | { readonly state: "taken" }
  /** The operating system or file system does not support this kind of lock. */
  | { readonly state: "missing"; readonly reason: string };

/**
 * Acquires a flock on the directory itself. It is visible to all processes on the same kernel, in any
 * container and under any mount. It needs no file or disk space, and is released when the process exits.
 */
export async function flockDirectory(directory: string): Promise<KernelLock> {
  if (process.platform === "linux") return flockByProgram(directory);
  if (hasLockingOpen.has(process.platform)) return flockByOpen(directory);
  // On Windows the named pipe from lock-name.ts is sufficient.
  if (process.platform === "win32") return { state: "held", release: async () => {} };
  return { state: "missing", reason: `${process.platform} has no lock for directories` };
}

const open = promisify(fs.open);
const close = promisify(fs.close);

/**
 * Acquires the lock by opening with the BSD flag O_EXLOCK. Node.js passes the flag through, but has no
 * constant for it.
 */
async function flockByOpen(directory: string): Promise<KernelLock> {
  try {
    const descriptor = await open(directory, constants.O_RDONLY | constants.O_NONBLOCK | exclusiveLock);
    return { state: "held", release: () => close(descriptor) };
  } catch (error) {
    const { code = "", message } = error as NodeJS.ErrnoException;
    if (code === "EAGAIN") return { state: "taken" };
    if (["ENOTSUP", "EOPNOTSUPP", "EINVAL", "ENOLCK"].includes(code))
      return { state: "missing", reason: message };
    throw error;
  }
}

const hasLockingOpen: ReadonlySet<string> = new Set(["darwin", "freebsd", "openbsd", "netbsd"]);
const exclusiveLock = 0x20;

/**
 * Takes the lock on Linux, where Node.js has no flock call. The lock belongs to the open file description
 * rather than to the requesting process, so the `flock` program can take it on an inherited descriptor and
 * exit.
 */
async function flockByProgram(directory: string): Promise<KernelLock> {
  const descriptor = await open(directory, constants.O_RDONLY | constants.O_DIRECTORY);
  let flock: KernelLock | undefined;
  try {
    flock = await runFlock(descriptor);
    return flock;
  } finally {
    if (flock?.state !== "held") await close(descriptor);
  }
}

function runFlock(descriptor: number): Promise<KernelLock> {
  return new Promise((resolve, reject) => {
    const missing = (reason: string): void => resolve({ state: "missing", reason });
    try {
      const child = spawn("flock", ["-xn", "3"], {
        stdio: ["ignore", "ignore", "pipe", descriptor],
        env: { PATH: `${process.env.PATH ?? ""}:/usr/bin:/bin` },
        timeout: limits.flockMsMax,
        killSignal: "SIGKILL",
      });
      let stderr = "";
      child.stderr!.setEncoding("utf8").on("data", (text: string) => {
        stderr += text;
      });
      child.once("error", (error: NodeJS.ErrnoException) =>
        missing(
          error.code === "ENOENT" ? "there is no program flock (of util-linux or busybox)" : error.message,
        ),
      );
      child.once("close", (code) => {
        if (code === 0) resolve({ state: "held", release: () => close(descriptor) });
        // Exit code 1 without a message means that another process holds the lock. Other failures print a
        // message.
        else if (code === 1 && stderr === "") resolve({ state: "taken" });
        else if (code === null) reject(new Error(`flock has not ended within ${limits.flockMsMax} ms`));
        else missing(stderr.trim() || `flock ended with exit code ${code}`);
      });
    } catch (error) {
      // The Node.js permission model may forbid spawning child processes.
      missing((error as Error).message);
    }
  });
}
