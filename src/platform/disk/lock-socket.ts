import { constants } from "node:fs";
import { open, readdir, rename, unlink } from "node:fs/promises";
import net from "node:net";
import { join } from "node:path";
import { promisify } from "node:util";
import { limits } from "../../base/limits.ts";
import { stayAwake } from "../awake.ts";
import { sleep, systemClock } from "../clock.ts";
import { systemRandom } from "../random.ts";
import type { KernelLock } from "./lock-flock.ts";

/**
 * Locks a directory on Linux when the `flock` program is missing. Each process listens on a Unix socket in
 * the directory, which is visible to every container that mounts it. Connections to the socket succeed while
 * the process is alive, and are refused once it has exited.
 *
 *     LOCK.6f3a….new ──listen──► LOCK.6f3a… ──no other live socket──► held
 *
 * A socket only gets its final name once it is listening, and its process checks for other sockets after
 * that. Of two processes, at least one therefore sees the other, so both can never hold the lock. Names are
 * random and never reused, so the socket of a dead process can be removed at any time.
 *
 * If `createsSocket` is false, this only checks whether another process holds the lock. The sockets of dead
 * processes are removed unless `isReadOnly` is set.
 */
export async function lockBySocket(
  directory: string,
  createsSocket: boolean,
  isReadOnly: boolean,
): Promise<KernelLock> {
  const handle = await open(directory, constants.O_RDONLY | constants.O_DIRECTORY);
  // Use a short /proc alias, because socket paths are limited to 108 bytes and the directory's path may be
  // longer.
  const directoryPath = `/proc/self/fd/${handle.fd}`;
  const name = createsSocket ? `LOCK.${systemRandom.bytes(8).toString("hex")}` : "";
  let server: net.Server | undefined;
  const release = async (): Promise<void> => {
    if (server === undefined) return;
    await promisify(server.close).call(server);
    await unlink(join(directory, name)).catch(() => {});
  };
  try {
    if (createsSocket) {
      server = await listen(`${directoryPath}/${name}.new`);
      await rename(`${directoryPath}/${name}.new`, `${directoryPath}/${name}`);
    }
    if (await isAlone(directoryPath, name, isReadOnly)) return { state: "held", release };
    await release();
    return { state: "taken" };
  } catch (error) {
    await release();
    const { code, message } = error as NodeJS.ErrnoException;
    return { state: "missing", reason: `no socket can be used in the directory (${code ?? message})` };
  } finally {
    await handle.close();
  }
}

function listen(path: string): Promise<net.Server> {
  const server = net.createServer((socket) => socket.destroy());
  return new Promise((resolve, reject) => {
    // This listener also absorbs later errors of individual connections, which are harmless.
    server.on("error", reject);
    // Processes of other users must be able to connect. The directory's permissions restrict access.
    server.listen({ path, exclusive: true, readableAll: true, writableAll: true }, () => {
      server.unref();
      resolve(server);
    });
  });
}

/**
 * Whether no other process has a live socket. If several start simultaneously, the one with the lowest name
 * waits for the others to give up.
 */
async function isAlone(socketDirectory: string, name: string, isReadOnly: boolean): Promise<boolean> {
  const untilMs = systemClock.monotonicMs() + limits.lockSocketMsMax;
  const awake = stayAwake();
  try {
    for (;;) {
      const others = await liveSockets(socketDirectory, name, isReadOnly);
      if (others.length === 0) return true;
      if (others.some((other) => other < name) || systemClock.monotonicMs() > untilMs) return false;
      await sleep(systemClock, limits.lockSocketMsMax / 100);
    }
  } finally {
    awake.cancel();
  }
}

/** Returns the names of the other live sockets, and removes dead ones unless `isReadOnly` is set. */
async function liveSockets(socketDirectory: string, own: string, isReadOnly: boolean): Promise<string[]> {
  const found: string[] = [];
  for (const name of await readdir(socketDirectory)) {
    if (name === own || !/^LOCK\.[0-9a-f]{16}$/.test(name)) continue;
    if (await isListening(`${socketDirectory}/${name}`)) found.push(name);
    else if (!isReadOnly) await unlink(`${socketDirectory}/${name}`).catch(() => {});
  }
  return found;
}

function isListening(path: string): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = net.connect({ path }, () => {
      socket.destroy();
      resolve(true);
    });
    // Any other error, such as a full accept queue, means that the process is alive.
    socket.on("error", ({ code }: NodeJS.ErrnoException) =>
      resolve(code !== "ECONNREFUSED" && code !== "ENOENT"),
    );
  });
}
