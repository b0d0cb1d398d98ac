import { createHash } from "node:crypto";
import { limits } from "../../base/limits.ts";
import type { Client } from "../calls/client.ts";
import { codes, EtcdError, tooManyRequests } from "../calls/status.ts";

/** Maximum number of keys per page. Hashing this many takes a few ms. */
const pageKeysMax = 1_000;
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
  #running = 0;

  constructor(client: Client) {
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
    let limit = pageKeysMax;
    let key: Buffer = everything;
    for (let more = true; more; ) {
      const request = { key, range_end: everything, revision: BigInt(revision), limit: BigInt(limit) };
      try {
        const { response } = await this.#client.request("range", request, true);
        for (const kv of response.kvs) {
          digest.update(`${kv.key.length} ${kv.value.length} ${kv.create_revision} ${kv.mod_revision} `);
          digest.update(`${kv.version} ${kv.lease} `).update(kv.key).update(kv.value);
        }
        more = response.more;
        if (more) key = Buffer.concat([response.kvs.at(-1)!.key, everything]);
      } catch (error) {
        // The response would be too large: request fewer keys.
        if (!(error instanceof EtcdError) || error.code !== codes.resourceExhausted || limit === 1)
          throw error;
        limit = Math.ceil(limit / 10);
      }
    }
    return digest.digest().readUInt32BE(0);
  }
}
