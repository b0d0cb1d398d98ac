import { formatAddress } from "../base/address.ts";
import { KvorumError } from "../base/errors.ts";
import type { Listener, ListenOptions, Net } from "../platform/net/net.ts";
import { type BindAddress, bindAddressesOf } from "../settings/bind-addresses.ts";

/** The values of the settings `bind` and `port`. */
export interface Binding {
  readonly bind: string;
  readonly port: number;
}

/**
 * The TCP port for Redis clients: one listener for each address in `bind`. It can move to other addresses while
 * the node is running, which does not affect existing connections.
 */
export class ClientPort {
  /** The current addresses and port number; "" and 0 until the port is open. */
  binding: Binding = { bind: "", port: 0 };
  /** The first address that is being listened on. */
  host = "";
  readonly #net: Net;
  readonly #options: Omit<ListenOptions, "host" | "port">;
  /** The open listeners by HOST:PORT. */
  readonly #listeners = new Map<string, Listener>();
  /** Settles when the latest move has ended. Moves run one at a time. */
  #lastMove: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(net: Net, options: Omit<ListenOptions, "host" | "port">) {
    this.#net = net;
    this.#options = options;
  }

  /**
   * Starts listening. Port 0 selects any free port. If `bind` lists `host` and further addresses, also listens
   * on those.
   */
  async open(host: string, port: number, bind: string = host): Promise<void> {
    const listener = await this.#net.listen({ ...this.#options, host, port });
    this.binding = { bind: host, port: listener.port };
    this.host = host;
    this.#listeners.set(formatAddress({ host, port: listener.port }), listener);
    const addresses = bindAddressesOf(bind);
    if (addresses.length === 1 || !addresses.some((address) => address.host === host)) return;
    await this.move({ bind });
    this.host = host;
  }

  /**
   * Listens on the new addresses, then stops listening on the others. If that fails, keeps the previous addresses
   * and rejects with KvorumError. What `changes` omits stays as the previous move has left it.
   */
  move(changes: Partial<Binding>): Promise<void> {
    const result = this.#lastMove.then(() => this.#move({ ...this.binding, ...changes }));
    this.#lastMove = result.catch(() => {});
    return result;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#lastMove;
    await this.#closeAllBut([]);
  }

  async #move(next: Binding): Promise<void> {
    if (this.#isClosed) throw new KvorumError("ERR", "the node is shutting down");
    const previous = this.binding;
    try {
      await this.#listenOn(next).catch(async (error: unknown) => {
        if (next.port !== previous.port || codeOf(error) !== "EADDRINUSE") throw error;
        // The conflict may be with this node: a wildcard address overlaps with all others on the same port.
        await this.#closeAllBut([]);
        await this.#listenOn(next);
      });
    } catch (error) {
      await this.#closeAllBut(keysOf(previous));
      await this.#listenOn(previous);
      throw error;
    }
  }

  async #listenOn(binding: Binding): Promise<void> {
    const { bind, port } = binding;
    const addresses = bindAddressesOf(bind);
    const hosts: string[] = [];
    for (const address of addresses)
      if (await this.#ensureListener(address, port, addresses.length > 1)) hosts.push(address.host);
    if (hosts.length === 0) throw new KvorumError("ERR", "none of them is an address of this machine");
    await this.#closeAllBut(keysOf(binding));
    this.binding = binding;
    this.host = hosts[0]!;
  }

  /** Opens a listener unless it is open. Returns false for an optional address that this machine does not have. */
  async #ensureListener(
    { host, isOptional }: BindAddress,
    port: number,
    isIpv6Only: boolean,
  ): Promise<boolean> {
    const key = formatAddress({ host, port });
    try {
      if (!this.#listeners.has(key))
        this.#listeners.set(
          key,
          await this.#net.listen({ ...this.#options, host, port, isIpv6Only, flag: "bind" }),
        );
      return true;
    } catch (error) {
      if (isOptional && absentAddressCodes.includes(codeOf(error))) return false;
      throw error;
    }
  }

  async #closeAllBut(kept: readonly string[]): Promise<void> {
    for (const [key, listener] of this.#listeners) {
      if (kept.includes(key)) continue;
      this.#listeners.delete(key);
      await listener.close();
    }
  }
}

function keysOf({ bind, port }: Binding): string[] {
  return bindAddressesOf(bind).map(({ host }) => formatAddress({ host, port }));
}

/** The errors of an address or a protocol that this machine does not have. */
const absentAddressCodes: readonly string[] = ["EADDRNOTAVAIL", "EAFNOSUPPORT", "EPROTONOSUPPORT"];

function codeOf(error: unknown): string {
  return (error as { cause?: { code?: string } }).cause?.code ?? "";
}
