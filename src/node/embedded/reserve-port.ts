import { KvorumError } from "../../base/errors.ts";
import type { StreamHandler } from "../../platform/net/net.ts";
import type { Platform } from "../../platform/platform.ts";
import { connectableHost } from "./endpoints.ts";

const idle: StreamHandler = { received: () => true, drained() {}, ended() {}, closed() {} };

/**
 * Finds a free port and reserves it until the sockets of `platform` are closed. A member needs its port before
 * it starts, and again when it restarts, while other tests are looking for free ports.
 *
 * The reservation is an idle connection to the port. It keeps the system from assigning the port to others, yet
 * a server may listen on it, and connections are refused while none does. `flag` names the setting in errors.
 */
export async function reservePort({ net, dialer }: Platform, host: string, flag: string): Promise<number> {
  let onAccepted = (): void => {};
  const accept = (): StreamHandler => {
    onAccepted();
    return idle;
  };
  const listener = await net.listen({ host, port: 0, keepAliveMs: 0, flag, accept });
  const { port } = listener;
  await new Promise<void>((resolve, reject) => {
    onAccepted = resolve;
    const closed = (cause: Error | undefined): void =>
      reject(new KvorumError("ERR", `cannot connect to port ${port} of ${host}: check ${flag}`, { cause }));
    const handler = { ...idle, connected() {}, closed };
    dialer.connect({ host: connectableHost(host), port, keepAliveMs: 0, handler });
  });
  await listener.close();
  return port;
}
