import { readU48 } from "../../base/numbers.ts";
import { decode } from "../../etcd/messages/codec.ts";
import { systemClock } from "../../platform/clock.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import { type Call, isUnsupported, type SendCommand } from "../cluster-keys.ts";
import { isShardedIn } from "../cluster-shards.ts";
import { revisionBytes } from "../etcd/etcd-target.ts";
import { valid } from "../pages.ts";

/** The number of leases read concurrently. */
const leasesAtOnce = 500;

/**
 * The keys in a kvorum source that are attached to leases. DUMP payloads and RDB files cannot hold leases, so
 * each copied key gets its lease's remaining time as a TTL. Otherwise a copied lock would never be released.
 */
export class SourceLeases {
  readonly keys: (readonly [db: number, key: Buffer])[] = [];
  /** The store's revision when the leases were listed. */
  revision = 0;
  /** Why the leases could not be read, or "". */
  problem = "";
  /** The lease expiry time of each key in Unix milliseconds, by database and key. */
  readonly #deadlines = new Map<string, number>();

  static async read(call: Call, databases: readonly number[]): Promise<SourceLeases> {
    const leased = new SourceLeases();
    const reply = await call(0, ["ETCD", "LEASES", ""]);
    if (reply instanceof ReplyError) {
      if (!isUnsupported(reply)) leased.problem = `leases, if there are any: ${reply.message}`;
      return leased;
    }
    leased.revision = readU48(reply as Buffer, 0);
    const { leases } = decode("LeaseLeasesResponse", reply as Buffer, revisionBytes);
    // Database 0 of a sharded cluster has no leases, and refuses the commands for them.
    const isSharded = leases.length > 0 && isShardedIn(String(await call(0, ["INFO", "server"])));
    const leasable = databases.filter((db) => db !== 0 || !isSharded);
    for (let at = 0; leasable.length > 0 && at < leases.length; at += leasesAtOnce)
      await Promise.all(leases.slice(at, at + leasesAtOnce).map(({ ID }) => leased.#add(call, leasable, ID)));
    return leased;
  }

  /**
   * Wraps `ask` so that PEXPIRETIME returns the lease's expiry time for a leased key without a TTL of its
   * own.
   */
  withDeadlines(db: number, ask: SendCommand): SendCommand {
    if (this.keys.length === 0) return ask;
    return async (words) => {
      const reply = await ask(words);
      if (words[0] !== "PEXPIRETIME" || reply !== -1) return reply;
      return this.#deadlines.get(nameOf(db, words[1] as Buffer)) ?? reply;
    };
  }

  async #add(call: Call, databases: readonly number[], id: bigint): Promise<void> {
    const ttlMs = Number(valid(await call(databases[0]!, ["LEASE", "TTL", id])));
    const deadline = Math.ceil(systemClock.wallMs() + ttlMs);
    for (const db of databases)
      for (const key of valid(await call(db, ["LEASE", "KEYS", id])) as readonly Reply[] as Buffer[]) {
        this.keys.push([db, key]);
        this.#deadlines.set(nameOf(db, key), deadline);
      }
  }
}

function nameOf(db: number, key: Buffer): string {
  return `${db} ${key.toString("latin1")}`;
}
