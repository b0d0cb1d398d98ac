import { once } from "node:events";
import net from "node:net";
import tls from "node:tls";

export interface SocketServer extends AsyncDisposable {
  readonly port: number;
  /** All sockets that were accepted. */
  readonly sockets: ReadonlySet<net.Socket>;
}

/** Serves sockets on a free port as a test wants it, also as no real server would. Dispose of it to destroy them all. */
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
