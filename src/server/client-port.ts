import type { Address } from "../base/address.ts";
import { KvorumError } from "../base/errors.ts";
import { ListenerSet, listenErrorCode, type ServiceOptions } from "../platform/net/listener-set.ts";
import type { Net } from "../platform/net/net.ts";
import { bindAddressesOf } from "../settings/bind-addresses.ts";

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
  readonly #listeners: ListenerSet;
  /** Settles when the latest move has ended. Moves run one at a time. */
  #lastMove: Promise<unknown> = Promise.resolve();
  #isClosed = false;

  constructor(net: Net, options: ServiceOptions) {
    this.#listeners = new ListenerSet(net, options);
  }

  /**
   * Starts listening. Port 0 selects any free port. If `bind` lists `host` and further addresses, also listens
   * on those.
   */
  async open(host: string, port: number, bind: string = host): Promise<void> {
    this.binding = { bind: host, port: await this.#listeners.add({ host, port }) };
    this.host = host;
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
    await this.#listeners.close();
  }

  async #move(next: Binding): Promise<void> {
    if (this.#isClosed) throw new KvorumError("ERR", "the node is shutting down");
    const previous = this.binding;
    try {
      await this.#listenOn(next).catch(async (error: unknown) => {
        if (next.port !== previous.port || listenErrorCode(error) !== "EADDRINUSE") throw error;
        // The conflict may be with this node: a wildcard address overlaps with all others on the same port.
        await this.#listeners.close();
        await this.#listenOn(next);
      });
    } catch (error) {
      await this.#listeners.close(addressesOf(previous));
      await this.#listenOn(previous);
      throw error;
    }
  }

  async #listenOn(binding: Binding): Promise<void> {
    const { bind, port } = binding;
    const hosts: string[] = [];
    for (const address of bindAddressesOf(bind))
      if ((await this.#listeners.addIfPresent({ ...address, port, flag: "bind" })) !== undefined)
        hosts.push(address.host);
    if (hosts.length === 0) throw new KvorumError("ERR", "none of them is an address of this machine");
    await this.#listeners.close(addressesOf(binding));
    this.binding = binding;
    this.host = hosts[0]!;
  }
}

function addressesOf({ bind, port }: Binding): Address[] {
  return bindAddressesOf(bind).map(({ host }) => ({ host, port }));
}
