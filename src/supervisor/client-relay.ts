import { isLoopback, parseAddress } from "../base/address.ts";
import type { NodeConfig } from "../node/node-config.ts";
import type { Listener, Stream, StreamHandler } from "../platform/net/net.ts";
import type { DialledStream } from "../platform/net/net-connect.ts";
import type { Platform } from "../platform/platform.ts";
import type { Binding } from "../server/client-port.ts";
import { bindAddressesOf } from "../settings/bind-addresses.ts";

/** The time for the last replies once the port has closed, such as that to the removal of this machine. */
const lingerMs = 1_000;
/** The time after which the next member is tried. It allows for one retransmission. */
const connectMs = 1_500;
const keepAliveMs = 60_000;

/**
 * Keeps a machine's client address working after its member of shard 0 has moved, by passing each connection to
 * another member. The bytes are not interpreted, so that member handles TLS, authentication and client limits.
 */
export class ClientRelay {
  readonly #config: Pick<NodeConfig, "host" | "port">;
  readonly #platform: Platform;
  readonly #clients = new Set<Stream>();
  #binding: Binding | undefined;
  #targets: readonly string[] = [];
  #listener: Listener | undefined;

  constructor(config: Pick<NodeConfig, "host" | "port">, platform: Platform) {
    this.#config = config;
    this.#platform = platform;
  }

  /** Records where the member listens, so that an address that CONFIG SET has closed is not opened again. */
  follow(binding: Binding): void {
    this.#binding = binding;
  }

  /** Opens the port if necessary, and sets the client addresses to try. Rejects with KvorumError if it is in use. */
  async open(targets: readonly string[]): Promise<void> {
    const { port } = this.#binding ?? this.#config;
    const bound = bindAddressesOf(this.#binding?.bind ?? "");
    const { host } =
      bound.find((address) => address.host === this.#config.host) ??
      bound.find(({ isOptional }) => !isOptional) ??
      bound[0] ??
      this.#config;
    this.#targets = targets;
    this.#listener ??= await this.#platform.net.listen({
      host,
      port,
      isIpv6Only: bound.length > 1,
      keepAliveMs,
      accept: (client) => this.#accept(client),
    });
  }

  async close(): Promise<void> {
    const listener = this.#listener;
    if (listener === undefined) return;
    this.#listener = undefined;
    await listener.close();
    if (this.#clients.size > 0)
      await new Promise<void>((resolve) => this.#platform.clock.after(lingerMs, resolve, true));
    for (const client of this.#clients) client.destroy();
  }

  #accept(client: Stream): StreamHandler {
    const { clock, dialer } = this.#platform;
    const targets = this.#targets.flatMap((target) => parseAddress(target) ?? []);
    const early: Buffer[] = [];
    let member: DialledStream | undefined;
    let hasEnded = false;
    const connect = (): void => {
      const target = targets.shift();
      if (target === undefined || !this.#clients.has(client)) {
        client.destroy();
        return;
      }
      const timer = clock.after(connectMs, () => stream.destroy());
      const connected = (): void => {
        timer.cancel();
        // Members grant more to local clients, so a remote one must not appear to be local.
        if (!this.#clients.has(client) || (isLocal(stream.localAddress) && !isLocal(client.remoteAddress)))
          stream.destroy();
        else {
          member = stream;
          for (const bytes of early.splice(0)) stream.write(bytes);
          if (hasEnded) stream.endOutput?.();
          else client.resume();
        }
      };
      const closed = (): void => {
        timer.cancel();
        if (member === undefined) connect();
        else client.end();
      };
      const handler = {
        connected,
        closed,
        received: (buffer: Buffer, length: number) => send(client, copyOf(buffer, length)),
        drained: () => client.resume(),
        ended: () => client.end(),
      };
      const stream: DialledStream = dialer.connect({ ...target, keepAliveMs, handler });
    };
    this.#clients.add(client);
    connect();
    return {
      received: (buffer, length) => {
        if (member !== undefined) return send(member, copyOf(buffer, length));
        early.push(copyOf(buffer, length));
        return false;
      },
      drained: () => member?.resume(),
      ended: () => {
        hasEnded = true;
        member?.endOutput?.();
      },
      closed: () => {
        this.#clients.delete(client);
        member?.destroy();
      },
    };
  }
}

/** Returns whether the stream can take more. */
function send(stream: Stream, bytes: Buffer): boolean {
  stream.write(bytes);
  return stream.unsentBytes === 0;
}

function copyOf(buffer: Buffer, length: number): Buffer {
  return Buffer.from(buffer.subarray(0, length));
}

function isLocal(address: string): boolean {
  return isLoopback(parseAddress(address)?.host ?? "");
}
