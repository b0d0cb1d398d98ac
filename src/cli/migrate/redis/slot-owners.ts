import { keySlot, slotCount } from "../../../protocol/key-slot.ts";
import type { Reply } from "../../../protocol/reply.ts";

/** Says which node of a Redis cluster has a key. Without a cluster, one server has them all. */
export class SlotOwners {
  /** "HOST:PORT" of the server that was named. */
  readonly home: string;
  #owners: string[] | undefined;
  /** Primaries without a slot. One has keys while its first slot is being migrated to it. */
  #importing: string[] = [];

  constructor(home: string) {
    this.home = home;
  }

  /** All nodes that have keys. */
  get nodes(): readonly string[] {
    return this.#owners === undefined ? [this.home] : [...new Set([...this.#owners, ...this.#importing])];
  }

  of(key: Buffer): string {
    return this.#owners === undefined ? this.home : this.#owners[keySlot(key)]!;
  }

  /** Takes the replies to CLUSTER SLOTS (first and last slot, then their nodes, the primary first) and to CLUSTER NODES. */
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

  /** Reads "MOVED 3999 127.0.0.1:6381", and remembers it. An ASK is good for one command. Returns where to ask; undefined: here. */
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

  /** A node that does not know its own name means the host by which it was reached. */
  #addressOf(host: string, port: string): string {
    if (host === "" || host === "?") return `${this.home.slice(0, this.home.lastIndexOf(":"))}:${port}`;
    return host.includes(":") ? `[${host}]:${port}` : `${host}:${port}`;
  }
}

type SlotRange = readonly [first: number, last: number, master: readonly [host: Buffer | null, port: number]];
