import { keySlot, slotCount } from "../../protocol/key-slot.ts";
import type { Reply } from "../../protocol/reply.ts";

/**
 * Maps keys to the Redis Cluster nodes that own them. For a standalone server, all keys map to that server.
 */
export class SlotOwners {
  /** The HOST:PORT of the server given in the source URL. */
  readonly home: string;
  #owners: string[] | undefined;
  /**
   * Primaries that own no slot. Such a node can still hold keys while its first slot is being migrated to it.
   */
  #importing: string[] = [];

  constructor(home: string) {
    this.home = home;
  }

  get isCluster(): boolean {
    return this.#owners !== undefined;
  }

  /** The addresses of all nodes that may hold keys. */
  get nodes(): readonly string[] {
    return this.#owners === undefined ? [this.home] : [...new Set([...this.#owners, ...this.#importing])];
  }

  /** Text that changes whenever a slot moves or the primaries change. */
  get layout(): string {
    const starts = this.#owners?.flatMap((node, slot, all) => (node === all[slot - 1] ? [] : [slot, node]));
    return [starts, this.#importing.toSorted()].join();
  }

  /** Whether the slot map of a Redis Cluster names an address. */
  isNode(address: string): boolean {
    return this.#owners !== undefined && this.nodes.includes(address);
  }

  of(key: Buffer): string {
    return this.#owners === undefined ? this.home : this.#owners[keySlot(key)]!;
  }

  /**
   * Updates the slot map from the replies to CLUSTER SLOTS (first slot, last slot, then the nodes with the
   * primary first) and CLUSTER NODES.
   */
  learn(slots: Reply, nodes: Reply): void {
    const withoutSlots = /^\w+ (\S*):(\d+)@\S+ (?:myself,)?master (?:\S+ ){4}connected(?: \[\S+)*$/gm;
    this.#importing = [...String(nodes).matchAll(withoutSlots)].map(([, host, port]) =>
      this.#addressOf(host!, port!),
    );
    const owners = Array<string>(slotCount).fill(this.home);
    for (const [first, last, [host, port]] of slots as unknown as readonly SlotRange[])
      owners.fill(this.#addressOf(String(host ?? ""), String(port)), first, last + 1);
    this.#owners = owners;
  }

  /**
   * Parses a redirect such as "MOVED 3999 127.0.0.1:6381" and returns its target, or undefined for any other
   * error. MOVED updates the slot map; ASK applies to one command only.
   */
  redirect(message: string): { readonly to: string; readonly isAsking: boolean } | undefined {
    const [, word, slot, host, port] = /^(MOVED|ASK) (\d+) (\S*):(\d+)$/.exec(message) ?? [];
    if (word === undefined) return undefined;
    const to = this.#addressOf(host!, port!);
    if (word === "MOVED") {
      this.#owners ??= Array<string>(slotCount).fill(this.home);
      this.#owners[Number(slot)] = to;
    }
    return { to, isAsking: word === "ASK" };
  }

  /** Formats a node's address. An empty or unknown ("?") host means the host that was used to connect. */
  #addressOf(host: string, port: string): string {
    if (host === "" || host === "?") return `${this.home.slice(0, this.home.lastIndexOf(":"))}:${port}`;
    return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
  }
}

type SlotRange = readonly [first: number, last: number, master: readonly [host: Buffer | null, port: number]];
