import { type Address, eachAddress, formatAddress, type ListenAddress } from "../../base/address.ts";
import type { Listener, ListenOptions, Net } from "./net.ts";

/** The options that all listeners of a service share. */
export type ServiceOptions = Omit<ListenOptions, "host" | "port">;

/** The listeners of one service, one for each of its addresses. */
export class ListenerSet {
  readonly #net: Net;
  readonly #options: ServiceOptions;
  /** The open listeners by HOST:PORT. */
  readonly #listeners = new Map<string, Listener>();

  constructor(net: Net, options: ServiceOptions) {
    this.#net = net;
    this.#options = options;
  }

  /** Listens on an address unless it is in the set, and returns the bound port. Rejects like `Net.listen`. */
  async add(address: Address & Partial<ServiceOptions>): Promise<number> {
    if (this.#listeners.has(formatAddress(address))) return address.port;
    const listener = await this.#net.listen({ ...this.#options, ...address });
    this.#listeners.set(formatAddress({ host: address.host, port: listener.port }), listener);
    return listener.port;
  }

  /** Like `add`, but resolves with undefined for an optional address that this machine does not have. */
  async addIfPresent(address: ListenAddress & Partial<ServiceOptions>): Promise<number | undefined> {
    try {
      return await this.add(address);
    } catch (error) {
      if (address.isOptional && absentAddressCodes.includes(listenErrorCode(error))) return undefined;
      throw error;
    }
  }

  /** Closes all listeners except those of `kept`. Existing connections stay open. */
  async close(kept: readonly Address[] = []): Promise<void> {
    const keys = kept.map(formatAddress);
    for (const [key, listener] of this.#listeners) {
      if (keys.includes(key)) continue;
      this.#listeners.delete(key);
      await listener.close();
    }
  }

  /** See `Listener.drain`. */
  async drain(): Promise<void> {
    await Promise.all([...this.#listeners.values()].map((listener) => listener.drain?.()));
    await this.close();
  }
}

/** Listens on all addresses of a service, or rejects and listens on none. The result has the port of the main address. */
export async function listenOnAll(
  net: Net,
  address: ListenAddress,
  options: ServiceOptions,
): Promise<Listener> {
  const hasPlainAddress = eachAddress(address).some(({ allowsPlain }) => allowsPlain);
  const listeners = new ListenerSet(net, { ...options, hasPlainAddress });
  const [main, ...others] = eachAddress(address);
  try {
    const port = await listeners.add(main!);
    for (const other of others) await listeners.addIfPresent(other);
    return { port, close: () => listeners.close(), drain: () => listeners.drain() };
  } catch (error) {
    await listeners.close();
    throw error;
  }
}

/** The errors of an address or a protocol that this machine does not have. */
const absentAddressCodes: readonly string[] = ["EADDRNOTAVAIL", "EAFNOSUPPORT", "EPROTONOSUPPORT"];

/** Returns the system's error code for a rejection of `Net.listen`, or "". */
export function listenErrorCode(error: unknown): string {
  return (error as { cause?: { code?: string } }).cause?.code ?? "";
}
