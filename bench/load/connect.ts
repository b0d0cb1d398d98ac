import { once } from "node:events";
import net from "node:net";

/** Opens a raw TCP connection to a server on this machine. */
export async function connect(port: number): Promise<net.Socket> {
  const socket = net.connect({ port, host: "127.0.0.1", noDelay: true });
  await once(socket, "connect");
  return socket;
}
