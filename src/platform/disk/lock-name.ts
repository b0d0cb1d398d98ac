import { stat } from "node:fs/promises";
import net from "node:net";

/**
 * Locks a directory by binding an abstract socket (Linux) or named pipe (Windows), which the kernel releases
 * however the process exits. The name is derived from the device and inode, so it is the same for every path
 * and mount. Resolves with a release function, or with undefined if another process holds the name.
 * Containers in different network namespaces do not see each other's names.
 */
export async function takeName(directory: string): Promise<(() => Promise<void>) | undefined> {
  const { dev, ino } = await stat(directory, { bigint: true });
  const name = nameOf(`kvorum-${dev}-${ino}`);
  if (name === undefined) return async () => {};
  const server = net.createServer((socket) => socket.destroy());
  return new Promise((resolve, reject) => {
    server.on("error", (error: NodeJS.ErrnoException) => {
      if (error.code === "EADDRINUSE") resolve(undefined);
      else reject(error);
    });
    const release = (): Promise<void> => new Promise((done) => server.close(() => done()));
    // Without `exclusive`, workers of node:cluster would share the name.
    server.listen({ path: name, exclusive: true }, () => {
      server.unref();
      resolve(release);
    });
  });
}

/** Returns the socket name, or undefined on systems where sockets are files that outlive their process. */
function nameOf(id: string): string | undefined {
  if (process.platform === "win32") return `\\\\.\\pipe\\${id}`;
  if (process.platform !== "linux") return undefined;
  // Pad the name to the maximum length, as earlier releases of kvorum do, so that they bind the same address.
  return `\0${`${id}-`.padEnd(socketNameBytes - 1, "x")}`;
}

/**
 * Length of the path in a sockaddr_un. Bun reserves the last byte, so Bun and Node.js exclude each other only
 * through the other locks of disk-lock.ts.
 */
const socketNameBytes = process.versions.bun === undefined ? 108 : 107;
