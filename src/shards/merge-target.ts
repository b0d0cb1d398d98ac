import { KvorumError } from "../base/errors.ts";
import type { ImportPart, ImportPosition } from "../peers/actions/operations.ts";
import type { ShardParts, ShardTask } from "./parts.ts";

const pollMs = 500;
/** The share of maxmemory that an import leaves free, so that it fails before the writes of clients do. */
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
      const dataBytesMax = server.settings.maxmemoryBytes - server.budget.assess().programBytes;
      // Imported keys cannot be evicted, so this shard would evict all of its own and then fail.
      if (server.evictor.isOn && bytes > dataBytesMax * importedShareMax) throw tooLittleMemory(own.number);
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

  #checkMemory(bytes: number): void {
    const { own, server } = this.#parts;
    const { evictor, budget, replica } = server;
    const { maxmemoryBytes } = server.settings;
    if (evictor.isBehind) throw new KvorumError("BUSY", `shard ${own.number} is evicting keys`);
    const fits =
      maxmemoryBytes === 0 ||
      (evictor.isOn
        ? evictor.admits(bytes, false)
        : budget.reclaim().availableBytes >= bytes + maxmemoryBytes * reservedShare);
    evictor.endRequest(false);
    if (!fits || replica.store.isFull) throw tooLittleMemory(own.number);
  }
}

function tooLittleMemory(shard: number): KvorumError {
  return new KvorumError(
    "ERR",
    `shard ${shard} has too little memory for the keys of both shards: raise maxmemory, or delete keys`,
  );
}

function olderEngine(target: number, source: number): KvorumError {
  return new KvorumError(
    "ERR",
    `shard ${target} has a lower engine version than shard ${source}: upgrade all members, and restart them without engine-version-max`,
  );
}
