import { once } from "node:events";
import net from "node:net";
import tls from "node:tls";

export interface SocketServer extends AsyncDisposable {
  readonly port: number;
  /** All sockets that were accepted. */
  readonly sockets: ReadonlySet<net.Socket>;
}

/**
 * Listens on a free port and passes each connection to `accept`, which may misbehave as the test requires.
 * Dispose of it to destroy all sockets.
 */
export async function serveSockets(
  accept: (socket: net.Socket) => void,
  server: net.Server = net.createServer(),
): Promise<SocketServer> {
  const sockets = new Set<net.Socket>();
  server.on(server instanceof tls.Server ? "secureConnection" : "connection", (socket: net.Socket) => {
    sockets.add(socket.on("error", () => {}));
    accept(socket);
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  return {
    port: (server.address() as net.AddressInfo).port,
    sockets,
    async [Symbol.asyncDispose]() {
      for (const socket of sockets) socket.destroy();
      if (!server.listening) return;
      server.close();
      await once(server, "close");
    },
  };
}
