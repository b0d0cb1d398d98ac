import { limits } from "../base/limits.ts";
import type { Arguments } from "../protocol/arguments.ts";
import type { Command } from "../protocol/commands/definition.ts";

/** The client that last used a lease. */
export interface LeaseHolder {
  readonly address: string;
  /** The name that the client set with CLIENT SETNAME, or "". */
  readonly name: string;
  /** The full name of the command, such as "lease|renew". */
  readonly command: string;
  /** The monotonic time of the command. */
  readonly atMs: number;
}

/**
 * Remembers which of this node's clients last used each lease, so that an operator can find the process that
 * holds a lock. A lease has no owner in the replicated state, and nothing depends on this record.
 */
export class LeaseHolders {
  readonly #time: { readonly coarseMs: number };
  /** Two generations bound the memory: when the recent one is full, it replaces the older one. */
  #recent = new Map<bigint, LeaseHolder>();
  #older = new Map<bigint, LeaseHolder>();

  constructor(time: { readonly coarseMs: number }) {
    this.#time = time;
  }

  of(lease: bigint): LeaseHolder | undefined {
    return this.#recent.get(lease) ?? this.#older.get(lease);
  }

  record(lease: bigint, address: string, name: string, command: string): void {
    if (this.#recent.size === limits.leaseHoldersKept && !this.#recent.has(lease)) {
      this.#older = this.#recent;
      this.#recent = new Map();
    }
    this.#recent.set(lease, { address, name, command, atMs: this.#time.coarseMs });
  }

  /** Records the client if the command renews a lease, or uses one for a key or a lock. */
  observe(
    client: { readonly remoteAddress: string; readonly name: string },
    { inner: { leaseAt, fullName }, innerAt }: Command,
    args: Arguments,
  ): void {
    const id = leaseAt === undefined ? undefined : args.integer(innerAt + leaseAt);
    if (id === undefined) return;
    // Any client may set a key under another client's lease, which does not make it the holder.
    if (fullName === "lease|set" && this.of(BigInt(id)) !== undefined) return;
    this.record(BigInt(id), client.remoteAddress, client.name, fullName);
  }
}
