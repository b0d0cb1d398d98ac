import type { Clock } from "../../../src/platform/clock.ts";
import type { Listener, ListenOptions, Net, Stream, StreamHandler } from "../../../src/platform/net/net.ts";
import type { ConnectOptions, Dialer, DialledStream } from "../../../src/platform/net/net-connect.ts";

/** How a client appears to the server. */
export type Peer = Partial<Pick<Stream, "remoteAddress" | "certifiedName">>;

/** Connects clients and servers without sockets or backpressure. Data arrives in the clock's next event loop iteration. */
export class MemoryNet implements Net, Dialer {
  readonly #clock: Clock;
  readonly #listeners = new Map<number, ListenOptions["accept"]>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  async listen({ port, accept }: ListenOptions): Promise<Listener> {
    this.#listeners.set(port, accept);
    return { port, close: async () => void this.#listeners.delete(port) };
  }

  connect({ port, handler }: Pick<ConnectOptions, "port" | "handler">, peer: Peer = {}): DialledStream {
    const clock = this.#clock;
    let isOpen = true;
    const close = (): void => {
      if (isOpen)
        for (const end of [() => server, () => handler]) clock.nextTurn(() => end().closed(undefined));
      isOpen = false;
    };
    const streamTo = (receiver: () => StreamHandler): DialledStream => {
      const writeAll = (parts: readonly Buffer[]): boolean => {
        const bytes = Buffer.concat(parts);
        if (isOpen) clock.nextTurn(() => receiver().received(bytes, bytes.length));
        return true;
      };
      return {
        remoteAddress: "127.0.0.1:1",
        localAddress: `127.0.0.1:${port}`,
        unsentBytes: 0,
        queuedBytes: 0,
        write: (bytes) => writeAll([bytes]),
        writeAll,
        pause() {},
        resume() {},
        end: close,
        destroy: close,
      };
    };
    const accept = this.#listeners.get(port);
    if (accept === undefined) isOpen = false;
    clock.nextTurn(() =>
      accept ? handler.connected() : handler.closed(new Error(`port ${port} is closed`)),
    );
    const server = accept?.({ ...streamTo(() => handler), ...peer }) as StreamHandler;
    return streamTo(() => server);
  }
}
