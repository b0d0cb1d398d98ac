import { createHash } from "node:crypto";
import { limits } from "../../base/limits.ts";
import { type Clock, yieldToEventLoop } from "../../platform/clock.ts";
import type { Client } from "../calls/client.ts";
import { tooManyRequests } from "../calls/status.ts";

/** Maximum number of keys per page, which bounds the memory of a page of unexpectedly large values. */
const pageKeysMax = 200;
/** The intended size of a page in bytes. Hashing it takes a few ms. */
const pageBytes = 2_097_152;
const everything: Buffer = Buffer.from([0]);

/** A hash of the keys visible to etcd clients. It is the same on all members for a given revision. */
export interface Hashed {
  readonly hash: number;
  readonly revision: number;
}

/**
 * Hashes the keys as of a revision in pages, so that other clients are served meanwhile. Fails if the
 * revision is compacted before it finishes.
 */
export class Hasher {
  readonly #client: Client;
  readonly #clock: Clock;
  #running = 0;

  constructor(client: Client, clock: Clock) {
    this.#clock = clock;
    this.#client = client;
  }

  /** Hashes the keys as of `revision`; 0 means the current one. Rejects with EtcdError. */
  async hash(revision: number): Promise<Hashed> {
    if (this.#running >= limits.etcdHashesMax) throw tooManyRequests;
    this.#running++;
    try {
      // Reading pages at a fixed revision needs key history. The "keep" request enables it if necessary.
      const now = (await this.#client.request("keep", {})).revision;
      return { hash: await this.#hashAt(revision || now), revision: revision || now };
    } finally {
      this.#running--;
    }
  }

  async #hashAt(revision: number): Promise<number> {
    const digest = createHash("sha256");
    let limit = 1;
    let key: Buffer = everything;
    for (;;) {
      const request = { key, range_end: everything, revision: BigInt(revision), limit: BigInt(limit) };
      const { kvs, more } = (await this.#client.request("range", request, true)).response;
      let bytes = 0;
      for (const kv of kvs) {
        digest.update(`${kv.key.length} ${kv.value.length} ${kv.create_revision} ${kv.mod_revision} `);
        digest.update(`${kv.version} ${kv.lease} `).update(kv.key).update(kv.value);
        bytes += kv.key.length + kv.value.length;
      }
      if (!more) return digest.digest().readUInt32BE(0);
      key = Buffer.concat([kvs.at(-1)!.key, everything]);
      limit = Math.min(pageKeysMax, 2 * limit, Math.ceil((kvs.length * pageBytes) / bytes));
      // A serializable read is answered immediately, so awaiting it does not let other clients run.
      await yieldToEventLoop(this.#clock);
    }
  }
}
