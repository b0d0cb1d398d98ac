import { once } from "node:events";
import { Duplex } from "node:stream";

export interface FakeSocket {
  readonly socket: Duplex;
  readonly written: readonly Buffer[];
  /** Delivers `text` to the socket and waits until it has been read. */
  readonly answer: (text: string) => Promise<void>;
}

/** Creates a fake socket for tests. It records writes and delivers replies on demand. */
export function fakeSocket(): FakeSocket {
  const written: Buffer[] = [];
  const socket = new Duplex({
    read() {},
    write(chunk: Buffer, _encoding, done) {
      written.push(Buffer.from(chunk));
      done();
    },
  });
  const answer = async (text: string): Promise<void> => {
    // Subscribe before the push, because a flowing stream emits the data synchronously.
    const arrived = once(socket, "data");
    socket.push(text);
    await arrived;
  };
  return { socket, written, answer };
}
