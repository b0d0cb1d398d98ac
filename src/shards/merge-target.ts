import { KvorumError } from "../base/errors.ts";
import type { ImportPart, ImportPosition } from "../peers/actions/operations.ts";
import type { MemoryLimit } from "../server/memory/limit.ts";
import type { ShardParts, ShardTask } from "./parts.ts";

const pollMs = 500;
/** The share of a memory limit that an import leaves free, so that it fails before the writes of clients do. */
export const reservedShare = 0.02;
/** The share of an evicting target's memory for data that the source may need. The rest allows for its growth during the copy. */
const importedShareMax = 0.9;

/** The target's side of a merge. It logs the source's data, and adopts or discards it as the source decides. */
export class MergeTarget implements ShardTask {
  readonly #parts: ShardParts;
  #isAsking = false;
  #askedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: ShardParts) {
    this.#parts = parts;
    const { requests, own, server } = parts;
    requests.onLeaderAction("begin-import", async (request) => {
      const { ticket, shard, first, last, sequence, bytes, engineVersion = 0 } = request;
      // The source's data may have formats that the release of this shard's engine version cannot read.
      if (engineVersion > server.replica.store.version) throw olderEngine(own.number, shard);
      this.#checkEviction(bytes);
      return {
        isOpen: await own.change("IMPORT", ticket, shard, first, last, sequence),
        isSwept: own.state.ownership.sweepAt === undefined,
      };
    });
    requests.onLeaderAction("import-part", (part) => this.#addPart(part));
    requests.onLeaderAction("cluster-time", () => own.clusterTime());
    requests.onLeaderAction("end-import", async ({ ticket, isReleased }) => {
      await this.#end(ticket, isReleased === true);
      return { merged: own.state.ownership.merged ?? {} };
    });
  }

  /** Asks the source for the outcome, in case its leader has failed before it could send it. */
  tick(): void {
    const { own, server, directory } = this.#parts;
    const { importing } = own.state.ownership;
    if (importing === undefined || !own.leads || !own.isCurrent || this.#isAsking) return;
    if (importing.status !== "ready" && server.coarseMs - this.#askedMs < pollMs) return;
    const { ticket, shard } = importing;
    this.#isAsking = true;
    this.#askedMs = server.coarseMs;
    directory
      .ask(shard, "merge-outcome", { ticket })
      .then(({ isReleased }) => (typeof isReleased === "boolean" ? this.#end(ticket, isReleased) : undefined))
      .catch((error: Error) => server.parts.logger.debug(`merge ${ticket}: ${error.message}`))
      .finally(() => {
        this.#isAsking = false;
      });
  }

  async #end(ticket: number, isReleased: boolean): Promise<void> {
    const { own, server } = this.#parts;
    if (!(await own.change(isReleased ? "MERGE-ADOPT" : "DISCARD", ticket)) || !isReleased) return;
    const { shard, first, last, lastMerged } = own.state.ownership;
    server.parts.logger.info(
      `shard ${lastMerged} was merged into shard ${shard}, which has the slots ${first} to ${last}`,
    );
  }

  async #addPart({ ticket, sequence, total, offset, data }: ImportPart): Promise<ImportPosition> {
    const { own } = this.#parts;
    if (offset === 0) this.#checkMemory(total);
    await own.call("KVORUM", "SHARD", "PART", ticket, sequence, total, offset, Buffer.from(data, "base64"));
    const { importing } = own.state.ownership;
    return importing?.ticket === ticket ? { next: importing.next, status: importing.status } : {};
  }

  /** The limits that apply to the imported keys: maxmemory, and that of database 0. */
  get #limits(): MemoryLimit[] {
    const { memory } = this.#parts.server;
    return [memory.of(0), memory.total].filter((limit) => limit !== undefined);
  }

  /** Imported keys cannot be evicted. Throws if this shard would evict all of its own for them, and then fail. */
  #checkEviction(bytes: number): void {
    const { own, server } = this.#parts;
    const keptBytes = server.budget.assess().programBytes + server.budget.measureKeys().protectedBytes;
    for (const { budget, evictor } of this.#limits) {
      const roomBytes = budget.limitBytes - (budget.db === undefined ? keptBytes : 0);
      if (evictor.isOn && bytes > roomBytes * importedShareMax) throw tooLittleMemory(own.number, budget.db);
    }
  }

  #checkMemory(bytes: number): void {
    const { own, server } = this.#parts;
    if (this.#limits.some(({ evictor }) => evictor.isBehind))
      throw new KvorumError("BUSY", `shard ${own.number} is evicting keys`);
    const fits = ({ budget, evictor }: MemoryLimit): boolean =>
      budget.limitBytes === 0 ||
      (evictor.isOn
        ? evictor.admits(bytes, false)
        : budget.reclaim().availableBytes >= bytes + budget.limitBytes * reservedShare);
    const exceeded = this.#limits.find((limit) => !fits(limit));
    server.memory.endRequest(false);
    if (exceeded || server.replica.store.isFull) throw tooLittleMemory(own.number, exceeded?.budget.db);
  }
}

/** `db` is the database whose own limit is too low; undefined for maxmemory. */
function tooLittleMemory(shard: number, db: number | undefined): KvorumError {
  const limit = db === undefined ? "maxmemory" : `the limit of database ${db} in maxmemory-databases`;
  return new KvorumError(
    "ERR",
    `shard ${shard} has too little memory for the keys of both shards: raise ${limit}, or delete keys`,
  );
}

function olderEngine(target: number, source: number): KvorumError {
  return new KvorumError(
    "ERR",
    `shard ${target} has a lower engine version than shard ${source}: upgrade all members, and restart them without engine-version-max`,
  );
}
