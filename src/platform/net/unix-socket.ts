import { once } from "node:events";
import { chmodSync, lstatSync, unlinkSync } from "node:fs";
import net from "node:net";
import { dirname } from "node:path";
import { isMainThread } from "node:worker_threads";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";

/** The longest path that fits in a socket address. */
const pathBytesMax: number = process.platform === "linux" ? 107 : 103;

/**
 * Makes `server` listen on a Unix domain socket with the permission bits `mode`, or those of the umask if it
 * is 0. Closing the server removes the file. Rejects with KvorumError.
 */
export async function bindUnixSocket(server: net.Server, path: string, mode: number): Promise<void> {
  try {
    if (Buffer.byteLength(path) > pathBytesMax)
      throw new Error(`path exceeds the limit of ${pathBytesMax} bytes`);
    // Node.js reports a missing directory as EACCES.
    if (lstatSync(dirname(path), { throwIfNoEntry: false }) === undefined)
      throw new Error("its directory does not exist");
    await removeStaleSocket(path);
    // Create the socket with owner-only access, because a client that connected before the chmod would stay
    // connected. Only the main thread may set the umask.
    const umask = mode !== 0 && isMainThread ? process.umask(0o077) : undefined;
    try {
      server.listen({ path, backlog: limits.listenBacklog });
    } finally {
      if (umask !== undefined) process.umask(umask);
    }
    await once(server, "listening");
    if (mode !== 0) chmodSync(path, mode);
  } catch (error) {
    server.close();
    const reason = (error as Error).message;
    throw new KvorumError("ERR", `cannot listen on ${path}: ${reason}; check --unixsocket`, { cause: error });
  }
}

/** Removes the socket file of a process that was killed. Throws if anything else is at the path. */
async function removeStaleSocket(path: string): Promise<void> {
  const file = lstatSync(path, { throwIfNoEntry: false });
  if (file === undefined) return;
  if (!file.isSocket()) throw new Error("the file exists and is not a socket");
  const probe = net.connect({ path });
  const failure = await once(probe, "connect").then(
    () => new Error("another process is listening there"),
    (error: NodeJS.ErrnoException) => (error.code === "ECONNREFUSED" ? undefined : error),
  );
  probe.destroy();
  if (failure !== undefined) throw failure;
  unlinkSync(path);
}
