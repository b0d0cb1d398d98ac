import { forEachQueued } from "../../engine/executor/transaction.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { numberedArguments } from "../../protocol/commands/families/session.ts";
import { keySpecsOf } from "../../protocol/commands/keys.ts";
import { databaseFinderOf } from "../../protocol/commands/named-databases.ts";
import { commands } from "../../protocol/commands/table.ts";
import type { Request } from "../../replica/contract.ts";
import type { MemoryBudget } from "./budget.ts";
import { DatabaseLimit } from "./database-limit.ts";
import type { LeaderPolicy } from "./evictor.ts";
import { type LimitParts, MemoryLimit } from "./limit.ts";

/** The limits on a member's data: maxmemory, and those of `maxmemory-databases`. */
export class MemoryLimits {
  readonly total: MemoryLimit;
  /** The limits of single databases. Each has its own evictor and reservations, so its clients delay no others. */
  databases: readonly DatabaseLimit[] = [];
  /** Whether there is any limit. Without one, requests skip all checks. */
  hasLimits = false;
  /** `reconfigure` must follow a change. */
  readonly leader: LeaderPolicy = { evicts: undefined, isCatchingUp: false, knownSinceMs: undefined };
  readonly #parts: LimitParts;
  readonly #byDatabase: (DatabaseLimit | undefined)[] = [];
  #all: readonly MemoryLimit[];

  constructor(parts: Omit<LimitParts, "leader" | "budget"> & { readonly budget: MemoryBudget }) {
    const { replica, clock, settings, budget } = parts;
    this.#parts = { replica, clock, settings, budget, leader: this.leader };
    this.total = new MemoryLimit(this.#parts, budget);
    this.#all = [this.total];
    this.reconfigure();
  }

  /** Returns undefined if the database has no limit of its own. */
  of(db: number): DatabaseLimit | undefined {
    return this.databases.length === 0 ? undefined : this.#byDatabase[db];
  }

  /**
   * Adds the limits of the databases in which a command may store data to `into`. Those that a script selects are not known
   * until it runs, so the engine enforces them.
   */
  collect(command: Command, args: Arguments, db: number, into: DatabaseLimit[]): void {
    if (command.numbered !== undefined) this.collect(command.numbered, numberedArguments(args), db, into);
    else if (command.route === "transaction")
      forEachQueued(args, (queued, queuedArgs, queuedDb) => {
        this.collect(queued, queuedArgs, queuedDb, into);
        return true;
      });
    else if (storesInDatabase[command.id]) {
      const named = databaseFinderOf(command)?.(args).map((at) => Number(args.integer(at)));
      for (const each of named?.length ? named : [db]) {
        const limit = this.#byDatabase[each];
        if (limit !== undefined && !into.includes(limit)) into.push(limit);
      }
    }
  }

  /** Reserves memory in the limits of single databases for a write that the replica has accepted and answers later. */
  reserveInDatabases(request: Request): void {
    const { command, args, db } = request;
    if (command.isPlain) {
      this.#byDatabase[db]?.reservations.add(request);
      return;
    }
    const limits: DatabaseLimit[] = [];
    this.collect(command, args, db, limits);
    const movedBytes =
      command.growth === "move" ? this.#parts.replica.store.bytesOfTargets(db, command, args) : 0;
    for (const { reservations } of limits) reservations.add(request, movedBytes);
  }

  /** Must be called after the settings, `leader` or `Evictor.wasWithinDefault` have changed. */
  reconfigure(): void {
    const { settings, replica } = this.#parts;
    const { eviction } = replica.store;
    eviction.samples = settings.maxmemorySamples;
    eviction.accesses.isConfigured = true;
    eviction.accesses.logFactor = settings.lfuLogFactor;
    eviction.accesses.decayMinutes = settings.lfuDecayMinutes;
    eviction.setPolicy(settings.maxmemoryPolicy, settings.maxmemoryDatabases);

    const previous = this.databases;
    for (const { budget } of previous) budget.limitBytes = 0;
    this.#byDatabase.length = 0;
    for (const { db, limitBytes } of settings.maxmemoryDatabases) {
      if (limitBytes === 0) continue;
      const limit = previous.find(({ budget }) => budget.db === db) ?? new DatabaseLimit(this.#parts, db);
      limit.budget.limitBytes = limitBytes;
      this.#byDatabase[db] = limit;
    }
    this.databases = this.#byDatabase.filter((limit) => limit !== undefined);
    this.#all = [this.total, ...this.databases];
    this.hasLimits = settings.maxmemoryBytes > 0 || this.databases.length > 0;
    // A limit that was removed releases its held clients.
    for (const limit of new Set([...this.#all, ...previous])) {
      limit.forget();
      limit.evictor.reconfigure();
    }
  }

  /** See `Evictor.endRequest`. */
  endRequest(isDelayed: boolean): void {
    if (this.hasLimits) for (const limit of this.#all) limit.endRequest(isDelayed);
  }

  /** Called at the end of an event loop iteration, before its replies are sent. */
  beforeReplies(): void {
    for (const limit of this.#all) {
      limit.forget();
      limit.evictor.beforeReplies();
    }
  }

  tick(): void {
    for (const limit of this.#all) {
      limit.evictor.tick();
      limit.reservations.tick();
      limit.forget();
    }
    for (const limit of this.databases) limit.followExcess();
  }

  close(): void {
    for (const { evictor } of this.#all) evictor.close();
  }
}

/** Whether a write stores keys or indexes, rather than something that all databases share, such as a function or a lease. */
const storesInDatabase: readonly boolean[] = commands.map(
  ({ inner }) =>
    inner.isLogged &&
    (keySpecsOf(inner).length > 0 ||
      inner.group === "search" ||
      ["swapdb", "etcd|put", "etcd|txn"].includes(inner.fullName)),
);
