import { limits } from "../../base/limits.ts";
import { type DatabaseRoom, overDatabaseLimit } from "../../engine/state/scripts/database-growth.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import type { Replica } from "../../replica/contract.ts";
import { assessDatabase, type Fill } from "./assess.ts";
import type { Budget } from "./budget.ts";
import { InheritedExcess } from "./inherited-excess.ts";
import { type LimitParts, MemoryLimit } from "./limit.ts";
import { databaseMarginBytes } from "./margins.ts";

/** Enforces the limit that `maxmemory-databases` gives one database. Unlike maxmemory, it also bounds a single write. */
export class DatabaseLimit extends MemoryLimit {
  declare readonly budget: DatabaseBudget;
  readonly error: string;
  readonly #replica: Replica;
  readonly #inherited = new InheritedExcess();

  constructor(parts: LimitParts, db: number) {
    super(parts, new DatabaseBudget(parts.replica, db));
    this.error = overDatabaseLimit(db);
    this.#replica = parts.replica;
  }

  override isExceeded(command: Command, args: Arguments): boolean {
    return this.#isTooLarge(command, args) || super.isExceeded(command, args);
  }

  /** Returns what the log entry of a script, transaction or copy allows. */
  measureRoom(): DatabaseRoom {
    const { db, limitBytes } = this.budget;
    const { evictor, isDraining } = this;
    const { countedBytes: usedBytes } = this.budget.assess();
    const excessBytes = isDraining ? usedBytes - limitBytes : this.followExcess(usedBytes);
    const evicts = (evictor.isOn && !evictor.isFull) || evictor.awaitsLeader;
    // The size of the keys with a TTL is not known.
    const makesRoom = evicts && this.#replica.store.eviction.policyOf(db)?.isVolatile === false;
    return {
      db,
      usedBytes,
      softBytes: evicts || isDraining ? Number.POSITIVE_INFINITY : limitBytes,
      hardBytes: limitBytes + databaseMarginBytes(limitBytes, excessBytes),
      evictableBytes: makesRoom ? Math.min(usedBytes, limitBytes) : 0,
    };
  }

  /** Returns the lowest excess since the database became full. One command or a lower limit can make it large. */
  followExcess(usedBytes: number = this.budget.assess().countedBytes): number {
    const { limitBytes } = this.budget;
    const { availability, isCatchingUp } = this.#replica;
    const isLoading = !availability.hasData || isCatchingUp === true;
    this.#inherited.update(limitBytes, usedBytes - limitBytes, isLoading || usedBytes <= limitBytes);
    return this.#inherited.bytes;
  }

  /** Whether the arguments of a command alone would take the database beyond its margin. */
  #isTooLarge(command: Command, args: Arguments): boolean {
    const requestBytes = args.to - args.from;
    if (requestBytes <= limits.marginBytesMin || !command.denyOom) return false;
    const { db, usedBytes, hardBytes, evictableBytes } = this.measureRoom();
    const freedBytes = Math.max(evictableBytes, this.#replica.store.bytesOfTargets(db, command, args));
    return usedBytes - freedBytes + requestBytes > hardBytes;
  }
}

class DatabaseBudget implements Budget {
  readonly db: number;
  limitBytes = 0;
  readonly isContainerDefault = false;
  readonly #replica: Replica;

  constructor(replica: Replica, db: number) {
    this.#replica = replica;
    this.db = db;
  }

  assess(): Fill {
    return assessDatabase(this.#replica.store.bytesOf(this.db), this.limitBytes);
  }

  reclaim(): Fill {
    const { store, availability } = this.#replica;
    if (!availability.hasData) return this.assess();
    if (this.db === 0 && store.indexes.hasMarks) store.eviction.tidy();
    let fill = this.assess();
    for (let steps = 0; steps < garbageStepsMax && fill.availableBytes < 0; steps++) {
      if (!store.eviction.collectGarbage()) break;
      fill = this.assess();
    }
    return fill;
  }
}

/** The steps for which one write may wait until deleted collections are freed. Each frees about 4 MB. */
const garbageStepsMax = 100;
