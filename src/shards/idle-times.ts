import { limits } from "../base/limits.ts";
import type { Keyspace } from "../engine/storage/keys/keyspace.ts";
import type { KeyId } from "../peers/actions/members.ts";
import type { ReplyOf } from "../peers/actions/table.ts";
import { withTimeout } from "../platform/retry.ts";
import type { Arguments } from "../protocol/arguments.ts";
import type { Command } from "../protocol/commands/definition.ts";
import { commandNamed, execCommand } from "../protocol/commands/table.ts";
import { type HeldClient, holdUntil } from "../replica/hold.ts";
import type { ClientState, Transaction } from "../server/connection/client-state.ts";
import type { ShardParts } from "./parts.ts";

interface Lookup {
  readonly keys: readonly KeyId[];
  /** Resolves when the members have replied. */
  readonly done: Promise<void>;
  /** The monotonic time at which that happened; undefined until then. */
  doneMs?: number;
}

const objectIdletime = commandNamed("object|idletime")!;
/** Keeps a request and its reply well below the size limit of a peer request. */
const keysPerRequest = 4_096;

/**
 * Holds OBJECT IDLETIME, or the EXEC of a transaction that contains it, until the other members of the shard have
 * reported when they last read the keys. Reads themselves therefore cause no messages. A member that cannot report
 * counts as having read the keys when it was last connected, so that a key in use does not look idle.
 */
export class IdleTimes {
  readonly #parts: ShardParts;
  readonly #lookups = new WeakMap<HeldClient, Lookup>();
  readonly #queuedKeys = new WeakMap<Transaction, KeyId[]>();
  /** The members whose reply is overdue. They are not asked again until it arrives or fails. */
  readonly #overdue = new Set<string>();

  constructor(parts: ShardParts) {
    const { requests } = parts;
    this.#parts = parts;
    requests.onAction("last-read", ({ keys }) => this.#report(Array.isArray(keys) ? keys : []));
  }

  get hasPeers(): boolean {
    return this.#otherMembers.length > 0;
  }

  holds(client: HeldClient, state: ClientState, command: Command, args: Arguments): boolean {
    const keys = this.#keysOf(state, command, args);
    return keys !== undefined && this.#awaitLookup(client, keys);
  }

  get #otherMembers(): string[] {
    const { server, own } = this.#parts;
    return server.replica.status?.configuration.members.flatMap(({ id }) => (id === own.id ? [] : id)) ?? [];
  }

  /** Returns the keys whose idle times a command is about to return. The key of a queued command is saved for EXEC. */
  #keysOf(state: ClientState, command: Command, args: Arguments): readonly KeyId[] | undefined {
    const { transaction } = state;
    if (command === execCommand) return transaction && this.#queuedKeys.get(transaction);
    if (command !== objectIdletime || transaction?.isBroken) return undefined;
    const { db } = transaction ?? state;
    const keyspace = this.#timedKeyspace(db);
    if (keyspace === undefined) return undefined;
    const key: KeyId = [db, keyspace.store.finder.hash(args.bytes, args.start[2]!, args.end[2]!)];
    if (transaction === undefined) return [key];
    const keys = this.#queuedKeys.get(transaction) ?? [];
    keys.push(key);
    this.#queuedKeys.set(transaction, keys);
    return undefined;
  }

  #awaitLookup(client: HeldClient, keys: readonly KeyId[]): boolean {
    const { clock } = this.#parts.server;
    const previous = this.#lookups.get(client);
    if (previous !== undefined && (previous.keys === keys || String(previous.keys) === String(keys))) {
      if (previous.doneMs === undefined) return this.#hold(client, previous);
      this.#lookups.delete(client);
      if (clock.monotonicMs() - previous.doneMs < limits.idleTimeWaitMsMax) return false;
    }
    this.#merge([], this.#report([]));
    const members = this.#otherMembers;
    if (members.length === 0) return false;
    const done = Promise.all(members.map((id) => this.#collect(id, keys))).then(() => {
      lookup.doneMs = clock.monotonicMs();
    });
    const lookup: Lookup = { keys, done };
    this.#lookups.set(client, lookup);
    return this.#hold(client, lookup);
  }

  #hold(client: HeldClient, { done }: Lookup): true {
    holdUntil(this.#parts.server.clock, client, "idleTimes", done);
    return true;
  }

  /** Merges the read times of one member. Never rejects. */
  async #collect(id: string, keys: readonly KeyId[]): Promise<void> {
    for (let i = 0; i < keys.length; i += keysPerRequest) {
      const batch = keys.slice(i, i + keysPerRequest);
      const report = await this.#ask(id, batch);
      this.#merge(batch, report.readTimes === undefined ? this.#assumedReport(id, batch) : report);
    }
  }

  /** Resolves with a member's report, which is empty if it cannot provide one in time. */
  async #ask(id: string, keys: readonly KeyId[]): Promise<ReplyOf<"last-read">> {
    const { server, network, requests, own } = this.#parts;
    if (!network.isUp(id) || this.#overdue.has(id)) return {};
    const reply = requests
      .ask([network.addressOf(id) ?? ""], own.number, "last-read", { keys })
      .catch(() => ({}));
    const report = await withTimeout(server.clock, limits.idleTimeWaitMsMax, reply);
    if (report === undefined) this.#overdue.add(id);
    void reply.then(() => this.#overdue.delete(id));
    return report ?? {};
  }

  /** Returns the keys of a database, unless it does not exist or has an LFU policy, which keeps no access times. */
  #timedKeyspace(db: number): Keyspace | undefined {
    const { eviction } = this.#parts.server.replica.store;
    return eviction.accesses.kinds[db] === "lfu" ? undefined : eviction.keyspaceOf(db);
  }

  /** Replaces a missing report. None is needed under an LRU policy, where members announce their reads. */
  #assumedReport(id: string, keys: readonly KeyId[]): ReplyOf<"last-read"> {
    const { server, network } = this.#parts;
    const { timeMs, store } = server.replica;
    if (timeMs === undefined) return {};
    const { accesses } = store.eviction;
    const downMs = server.clock.monotonicMs() - (network.lastUpMsOf(id) ?? server.stats.startedMs);
    return { readTimes: keys.map(([db]) => (accesses.kinds[db] === "lru" ? null : timeMs - downMs)) };
  }

  /** Returns when this member last read each key, and when it restarted and lost all earlier reads, in cluster time. */
  #report(keys: readonly KeyId[]): ReplyOf<"last-read"> {
    const { server, network } = this.#parts;
    const { timeMs, store } = server.replica;
    const { accesses } = store.eviction;
    if (timeMs === undefined) return {};
    const readTimes = keys.map(([db, hash]) => {
      const keyspace = this.#timedKeyspace(db);
      const readMs = keyspace && accesses.lastReadMs(keyspace, hash, timeMs);
      return Number.isFinite(readMs) ? readMs : null;
    });
    const uptimeMs = server.clock.monotonicMs() - server.stats.startedMs + store.settings.advancedMs;
    return { readTimes, ...(network.self.boot > 1 && { restartedMs: timeMs - uptimeMs }) };
  }

  #merge(keys: readonly KeyId[], { readTimes, restartedMs }: ReplyOf<"last-read">): void {
    const { timeMs, store } = this.#parts.server.replica;
    const { accesses } = store.eviction;
    if (timeMs === undefined || !Array.isArray(readTimes)) return;
    for (const [i, [db, hash]] of keys.entries()) {
      const keyspace = this.#timedKeyspace(db);
      if (keyspace !== undefined && typeof readTimes[i] === "number")
        accesses.mergeRead(keyspace, hash, readTimes[i], timeMs);
    }
    if (typeof restartedMs === "number")
      accesses.knownSinceMs = Math.max(accesses.knownSinceMs, Math.min(restartedMs, timeMs));
  }
}
