import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { createServer } from "node:net";

/** The distances from a client port to itself, and to the default ports for cluster clients and for peers. */
const offsets = [0, 5_555, 10_000];
/**
 * All ports are below the ephemeral range, so that no outgoing connection takes them, and above 10080, the last of
 * the ports that `fetch` and browsers refuse to connect to.
 */
const range = { from: 10_081, to: 20_000 } as const;
const drawsMax = 1_000;

/**
 * Reserves `count` consecutive TCP ports of 127.0.0.1 and their derived ports until this process exits, and returns
 * the first. No other caller in any process gets them, even while their server is down.
 */
export async function reservePort(count = 1): Promise<number> {
  for (let draw = 0; draw < drawsMax; draw++) {
    const first = randomInt(range.from, range.to - count);
    const ports = Array.from({ length: count }, (_, i) => offsets.map((offset) => first + i + offset)).flat();
    const results = await Promise.all(ports.map(async (port) => (await lock(port)) && isUnused(port)));
    if (results.every(Boolean)) return first;
  }
  throw new Error(`no ${count} consecutive ports are free between ${range.from} and ${range.to}`);
}

/** Binds the UDP port of the same number as a lock, which the kernel releases even if this process is killed. */
function lock(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = createSocket("udp4").unref();
    socket.once("error", () => socket.close(() => resolve(false)));
    socket.bind(port, "127.0.0.1", () => resolve(true));
  });
}

function isUnused(port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const server = createServer().once("error", () => resolve(false));
    server.listen(port, "127.0.0.1", () => server.close(() => resolve(true)));
  });
}
