import { once } from "node:events";
import net from "node:net";
import { setTimeout } from "node:timers/promises";

/** Consumes the complete messages in `bytes` before `end`, and returns the offset of the first other byte. */
export type Reader = (bytes: Buffer, end: number) => number;

const host = "127.0.0.1";
const received = Buffer.alloc(65_536);

export function listen(port: number, readerOf: (socket: net.Socket) => Reader): void {
  const server = net.createServer({ noDelay: true, pauseOnConnect: true }, (accepted) => {
    // Node.js has no `onread` option for accepted sockets, so move the handle to a new socket.
    const holder = accepted as unknown as { _handle: unknown };
    const options = { handle: holder._handle, onread: readsInto((bytes, end) => read(bytes, end)) };
    holder._handle = null;
    const socket = new net.Socket(options as net.SocketConstructorOpts).on("error", () => {});
    const read = readerOf(socket);
  });
  server.listen({ port, host, backlog: 4_096 });
}

/** Connects to `port` as soon as it listens. */
export async function connect(port: number, read: Reader): Promise<net.Socket> {
  for (;;) {
    const socket = net.connect({ host, port, noDelay: true, onread: readsInto(read) });
    try {
      await once(socket, "connect");
      return socket.on("error", () => {});
    } catch {
      await setTimeout(10);
    }
  }
}

/** Reads into a shared buffer, and copies only an incomplete message. */
function readsInto(read: Reader): net.OnReadOpts {
  let rest: Buffer | undefined;
  const callback = (length: number): boolean => {
    const bytes = rest === undefined ? received : Buffer.concat([rest, received.subarray(0, length)]);
    const end = rest === undefined ? length : bytes.length;
    const at = read(bytes, end);
    rest = at < end ? Buffer.from(bytes.subarray(at, end)) : undefined;
    return true;
  };
  return { buffer: received, callback };
}
