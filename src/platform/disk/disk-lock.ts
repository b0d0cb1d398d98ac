import { KvorumError } from "../../base/errors.ts";
import type { DiskLock, LockOptions } from "./disk.ts";
import { flockDirectory, type KernelLock } from "./lock-flock.ts";
import { takeName } from "./lock-name.ts";
import { type Holder, isRunning, readNote, removeNote, writeNote } from "./lock-note.ts";
import { lockBySocket } from "./lock-socket.ts";

/**
 * Locks a directory for this process, using kernel resources that are released however the process exits:
 *
 * - flock on the directory itself (lock-flock.ts), which is also visible to other containers. On Linux
 *   without the `flock` program, a socket in the directory (lock-socket.ts) is used instead;
 * - a socket name derived from the directory (lock-name.ts), which is the lock that older releases use.
 *
 * The LOCK file identifies the process for operators. It only acts as the lock if its writer could not lock
 * the directory itself. A process on another machine, or in a container with its own kernel, is not detected.
 */
export async function lockDirectory(
  directory: string,
  { isReadOnly = false }: LockOptions = {},
): Promise<DiskLock> {
  try {
    return await lock(directory, isReadOnly);
  } catch (error) {
    if (error instanceof KvorumError) throw error;
    throw new KvorumError("ERR", `cannot lock ${directory}: ${(error as Error).message}`, { cause: error });
  }
}

async function lock(directory: string, isReadOnly: boolean): Promise<DiskLock> {
  const releaseName = await takeName(directory);
  if (releaseName === undefined) throw await inUse(directory);
  const held = [releaseName];
  const release = async (): Promise<void> => {
    for (const releaseOne of held.reverse()) await releaseOne();
  };
  try {
    const flock = await flockDirectory(directory);
    if (flock.state === "taken") throw await inUse(directory);
    if (flock.state === "held") held.push(flock.release);
    const socket = await socketLock(directory, flock.state === "missing" && !isReadOnly, isReadOnly);
    if (socket.state === "taken") throw await inUse(directory);
    if (socket.state === "held") held.push(socket.release);
    const hasDirectory = flock.state === "held" || socket.state === "held";
    const holder = await readNote(directory);
    const hasExited = holder === undefined || (holder.hasDirectory && hasDirectory) || !isRunning(holder);
    if (!hasExited) throw await inUse(directory);
    if (!isReadOnly) {
      await writeNote(directory, hasDirectory);
      held.push(() => removeNote(directory));
    }
    const isWeak = flock.state === "missing" && socket.state === "missing";
    return { release, ...(isWeak && { weakness: `${flock.reason}; ${socket.reason}` }) };
  } catch (error) {
    await release();
    throw error;
  }
}

/**
 * Acquires the socket lock if `createsSocket` is true, and otherwise only checks whether another process
 * holds it. A node that has the `flock` program must still detect nodes that lack it.
 */
async function socketLock(
  directory: string,
  createsSocket: boolean,
  isReadOnly: boolean,
): Promise<KernelLock> {
  if (process.platform === "linux") return lockBySocket(directory, createsSocket, isReadOnly);
  return { state: "missing", reason: "sockets in a directory are used only on Linux" };
}

async function inUse(directory: string): Promise<KvorumError> {
  const holder = await readNote(directory);
  const who = holder === undefined ? "another process" : nameOf(holder);
  // If the process start time is unknown, its PID may since have been reused by another program.
  const advice =
    holder?.started === "0" && !holder.hasDirectory
      ? "stop that process first; if it is another program, remove the file LOCK"
      : "remove nothing: stop that process first";
  return new KvorumError("ERR", `${directory} is in use by ${who} (${advice})`);
}

/**
 * Describes the lock holder. If it is not visible here, for example in another container, the host is
 * included with the PID.
 */
function nameOf(holder: Holder): string {
  return isRunning(holder) ? `process ${holder.pid}` : `process ${holder.pid} on host ${holder.host}`;
}
