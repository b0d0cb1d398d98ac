import { limits } from "../base/limits.ts";
import { rulesAt } from "../engine/version.ts";
import type { PeerReply } from "../peers/requests.ts";
import type { Arguments } from "../protocol/arguments.ts";
import type { Waiter } from "../server/pause.ts";
import type { ShardParts } from "./parts.ts";

interface Lookup {
  readonly db: number;
  /** The hash of the key, which is the same at all members of a shard. */
  readonly hash: number;
  /** The monotonic time at which the members had replied; undefined until then. */
  doneMs?: number;
}

/**
 * Holds OBJECT IDLETIME until the other members of the shard have reported when they last read the key. Reads
 * themselves therefore cause no messages. A member that is down or does not reply in time is left out.
 */
export class IdleTimes {
  readonly #parts: ShardParts;
  readonly #lookups = new WeakMap<Waiter, Lookup>();
  /** The members whose reply is overdue. They are not asked again until it arrives or fails. */
  readonly #overdue = new Set<string>();

  constructor(parts: ShardParts) {
    const { server, requests } = parts;
    this.#parts = parts;
    server.admission.awaitsIdleTime = (waiter, db, args) => this.#holds(waiter, db, args);
    server.replica.store.eviction.accesses.hasPeers = () => this.#otherMembers.length > 0;
    requests.onAction("last-read", ({ db, hash }) => this.#report({ db: Number(db), hash: Number(hash) }));
  }

  get #otherMembers(): string[] {
    const { server, own } = this.#parts;
    return server.replica.status?.configuration.members.flatMap(({ id }) => (id === own.id ? [] : id)) ?? [];
  }

  #holds(waiter: Waiter, db: number, args: Arguments): boolean {
    const { server, network } = this.#parts;
    const { clock, replica } = server;
    const { eviction } = replica.store;
    const keyspace = eviction.keyspaceOf(db);
    if (keyspace === undefined || eviction.accesses.kind === "lfu") return false;
    const hash = keyspace.store.finder.hash(args.bytes, args.start[2]!, args.end[2]!);
    const previous = this.#lookups.get(waiter);
    if (previous?.db === db && previous.hash === hash) {
      if (previous.doneMs === undefined) return true;
      this.#lookups.delete(waiter);
      if (clock.monotonicMs() - previous.doneMs < limits.idleTimeWaitMsMax) return false;
    }
    const lookup: Lookup = { db, hash };
    this.#merge(lookup, this.#report(lookup));
    const members = this.#otherMembers.filter(
      (id) => network.isUp(id) && !this.#overdue.has(id) && rulesAt(network.engineVersionOf(id)).readTimes,
    );
    if (members.length === 0) return false;
    this.#lookups.set(waiter, lookup);
    void Promise.all(members.map((id) => this.#ask(id, lookup))).then(() => {
      lookup.doneMs = clock.monotonicMs();
      waiter.drain();
    });
    return true;
  }

  /** Merges the report of one member. Never rejects. */
  #ask(id: string, { db, hash }: Lookup): Promise<void> {
    const { server, network, requests, own } = this.#parts;
    return new Promise((resolve) => {
      const timer = server.clock.after(limits.idleTimeWaitMsMax, () => {
        this.#overdue.add(id);
        resolve();
      });
      const finish = (report: PeerReply): void => {
        timer.cancel();
        this.#overdue.delete(id);
        this.#merge({ db, hash }, report);
        resolve();
      };
      requests
        .ask([network.addressOf(id) ?? ""], own.number, "last-read", { db, hash })
        .then(finish, () => finish({}));
    });
  }

  /** Returns when this member last read a key, and when it restarted and lost all earlier reads, in cluster time. */
  #report({ db, hash }: Lookup): PeerReply {
    const { server, network } = this.#parts;
    const { timeMs, store } = server.replica;
    const { accesses } = store.eviction;
    const keyspace = store.eviction.keyspaceOf(db);
    if (timeMs === undefined || keyspace === undefined || accesses.kind === "lfu") return {};
    const readMs = accesses.lastReadMs(keyspace, hash, timeMs);
    const uptimeMs = server.clock.monotonicMs() - server.stats.startedMs + store.settings.advancedMs;
    return {
      ...(Number.isFinite(readMs) && { readMs }),
      ...(network.self.boot > 1 && { restartedMs: timeMs - uptimeMs }),
    };
  }

  #merge({ db, hash }: Lookup, { readMs, restartedMs }: PeerReply): void {
    const { timeMs, store } = this.#parts.server.replica;
    const { accesses } = store.eviction;
    const keyspace = store.eviction.keyspaceOf(db);
    if (timeMs === undefined || keyspace === undefined || accesses.kind === "lfu") return;
    if (typeof readMs === "number") accesses.mergeRead(keyspace, hash, readMs, timeMs);
    if (typeof restartedMs === "number")
      accesses.knownSinceMs = Math.max(accesses.knownSinceMs, Math.min(restartedMs, timeMs));
  }
}
