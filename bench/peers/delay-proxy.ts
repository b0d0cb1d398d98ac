import { once } from "node:events";
import { writeSync } from "node:fs";
import net from "node:net";
import { isMainThread, parentPort, Worker } from "node:worker_threads";

/**
 * A TCP proxy that delays both directions by a fraction of a millisecond. `DelayedNetwork` controls it over IPC.
 *
 * Node.js timers have a resolution of 1 ms, and polling would take a core from the servers. So the main thread only
 * reads, and a worker thread sleeps in Atomics.wait() until each chunk is due and writes it to the file descriptor.
 */
export type ProxyCommand = { readonly delayMs: number } | { readonly host: string; readonly port: number };

/** A chunk in latin1, which is cheaper to post than a Buffer. An empty chunk is the end of the stream. */
type Chunk = readonly [fd: number, dueMs: number, data: string];

/** The wait before writing again to a socket whose buffer is full. */
const retryMs = 0.1;
const sleepCell = new Int32Array(new SharedArrayBuffer(4));

if (isMainThread) serve();
else parentPort!.on("message", deliver);

function serve(): void {
  const writer = new Worker(import.meta.filename);
  // Sockets to close, in the order in which the worker reaches the ends of their streams.
  const closing: net.Socket[] = [];
  writer.on("message", () => closing.shift()!.destroy());
  let delayMs = 0;

  const relay = (from: net.Socket, to: net.Socket): void => {
    const { fd } = (to as unknown as { _handle: { fd: number } })._handle;
    const post = (data: string): void => writer.postMessage([fd, nowMs() + delayMs, data] satisfies Chunk);
    from.on("data", (data: Buffer) => to.destroyed || post(data.toString("latin1")));
    from.once("close", () => {
      closing.push(to);
      post("");
    });
    from.resume();
  };
  const accept = (client: net.Socket): void => {
    const server = net.connect({ host: "127.0.0.1", port: client.localPort!, noDelay: true });
    client.on("error", () => server.destroy());
    server.on("error", () => client.destroy());
    server.once("connect", () => {
      relay(client, server);
      relay(server, client);
    });
  };

  process.on("message", async (command: ProxyCommand) => {
    if ("delayMs" in command) delayMs = command.delayMs;
    else
      await once(
        net.createServer({ noDelay: true, pauseOnConnect: true }, accept).listen(command),
        "listening",
      );
    process.send!("done");
  });
  process.once("disconnect", () => process.exit());
}

function deliver([fd, dueMs, data]: Chunk): void {
  const bytes = Buffer.from(data, "latin1");
  sleep(dueMs - nowMs());
  if (bytes.length === 0) parentPort!.postMessage("ended");
  for (let written = 0; written < bytes.length;) {
    try {
      written += writeSync(fd, bytes, written);
    } catch (error) {
      // Any other error means that the connection is closed, which the main thread handles.
      if ((error as NodeJS.ErrnoException).code !== "EAGAIN") return;
      sleep(retryMs);
    }
  }
}

function sleep(ms: number): void {
  if (ms > 0) Atomics.wait(sleepCell, 0, 0, ms);
}

/** Returns a monotonic time with the same origin in both threads. */
function nowMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}
