import { isTransient, KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import type { ShardExport } from "../engine/snapshot/merge/export.ts";
import type { ImportPart, ImportPosition, MergePlan } from "../peers/actions/operations.ts";
import type { ActionName, ReplyOf, RequestOf } from "../peers/actions/table.ts";
import { sleep } from "../platform/clock.ts";
import type { ShardParts } from "./parts.ts";
import { untilReady } from "./split-parent.ts";

/** The parts that await their commit at the same time. More would delay the target's clients. */
const windowParts = 4;
/**
 * In the first round, the source waits this many times as long as it took to read a batch. Applying it takes each
 * member of the target about as long, and they would otherwise fall behind and delay their clients.
 */
const restFactor = 2;
const retryMs = 50;
/** A round of changes that takes this long is short enough for the freeze. */
const shortRoundMs = 50;
/** After this many rounds that were not shorter than those before, the copy is as close as it will get. */
const stagnantRoundsMax = 5;
/** How far the cluster times of the shards may drift apart during a copy. The copied TTLs are off by as much. */
const driftMsMax = 50;
/** How often one attempt starts its copy. */
const copiesMax = 10;

/** The copied data is no longer valid. */
class OutdatedCopy extends KvorumError {}

/** One attempt of a leader to copy its shard to the target of a merge, and to release the slots. */
export class MergeAttempt {
  readonly plan: MergePlan;
  /** The progress of the copy, below 100. */
  percent = 0;
  readonly #parts: ShardParts;
  /** The sequence number of the next part. */
  #sequence = 0;
  #isStopped = false;

  constructor(parts: ShardParts, plan: MergePlan) {
    this.#parts = parts;
    this.plan = plan;
  }

  /** Rejects with KvorumError if the merge must be canceled. Its code is ERR if another attempt would fail too. */
  async run(): Promise<void> {
    const { own, server } = this.#parts;
    if (!(await own.change("EXPORT", this.plan.ticket, this.plan.into))) return;
    for (let copies = 1; ; copies++) {
      await this.#beginImport();
      const offsetMs = await this.#measureOffset();
      const data = server.replica.store.exportShard(offsetMs);
      try {
        return await this.#copy(data, offsetMs);
      } catch (error) {
        if (!(error instanceof OutdatedCopy) || own.state.phase !== "serving" || copies === copiesMax)
          throw error;
      } finally {
        data.close();
      }
    }
  }

  stop(): void {
    this.#isStopped = true;
  }

  /** Resolves when the target has no keys of this shard's slots, and awaits the next part. */
  async #beginImport(): Promise<void> {
    const { own, server } = this.#parts;
    const { shard, first, last } = own.state.ownership;
    const { countedBytes, programBytes } = server.budget.assess();
    const bytes = countedBytes - programBytes;
    const { ticket } = this.plan;
    const engineVersion = server.replica.store.version;
    const fields = { ticket, shard, first, last, bytes, engineVersion, sequence: ++this.#sequence };
    for (; ; await sleep(server.clock, 2 * retryMs)) {
      const { isOpen, isSwept } = await this.#ask("begin-import", fields);
      if (!isOpen) throw new KvorumError("BUSY", `shard ${this.plan.into} has begun a later split or merge`);
      if (isSwept) return;
    }
  }

  async #copy(data: ShardExport, offsetMs: number): Promise<void> {
    const { own } = this.#parts;
    await this.#sendRound(data, false);
    await this.#catchUp(data);
    if (Math.abs((await this.#measureOffset(offsetMs)) - offsetMs) > driftMsMax)
      throw new OutdatedCopy("BUSY", "the clocks of the two shards drifted apart during the copy");
    await this.#log("MERGE-PREPARE");
    await untilReady(this.#parts, own.info.members);
    await this.#catchUp(data);
    await this.#log("MERGE-FREEZE");
    await this.#sendRound(data, true);
    await this.#log("MERGE-RELEASE");
  }

  /** Sends the changed keys until the remainder fits in a short freeze. */
  async #catchUp(data: ShardExport): Promise<void> {
    const { clock } = this.#parts.server;
    let shortestMs = Number.POSITIVE_INFINITY;
    for (let stagnant = 0; stagnant < stagnantRoundsMax;) {
      const [startMs, firstPart] = [clock.monotonicMs(), this.#sequence];
      await this.#sendRound(data, false);
      const elapsedMs = clock.monotonicMs() - startMs;
      if (elapsedMs <= shortRoundMs || this.#sequence - firstPart <= 1) return;
      if (elapsedMs > 0.9 * shortestMs) stagnant++;
      shortestMs = Math.min(shortestMs, elapsedMs);
    }
    if (shortestMs > limits.mergeLastRoundMsMax) throw tooBusy(data);
  }

  /** Resolves when the target has committed all parts of a round. */
  async #sendRound(data: ShardExport, isLast: boolean): Promise<void> {
    const { clock } = this.#parts.server;
    const parts = this.#partsOf(data.round(isLast));
    const window: { readonly part: ImportPart; readonly reply: Promise<ImportPosition> }[] = [];
    for (let isRead = false; !isRead || window.length > 0;) {
      this.#check(data);
      if (isRead || window.length === windowParts) {
        const { part, reply } = window.shift()!;
        await this.#confirm(part, await reply);
        continue;
      }
      const startMs = clock.monotonicMs();
      const { done = false, value: part } = data.mustWait ? {} : parts.next();
      isRead = done;
      this.percent = Math.max(this.percent, Math.floor(99 * data.progress));
      if (part) window.push({ part, reply: this.#send(part) });
      const restMs = data.progress < 1 ? restFactor * (clock.monotonicMs() - startMs) : 0;
      if (!done) await sleep(clock, Math.ceil(restMs));
    }
  }

  *#partsOf(batches: Iterable<Buffer>): Generator<ImportPart, undefined> {
    for (const batch of batches)
      for (let offset = 0; offset < batch.length; offset += limits.mergePartBytes) {
        const data = batch.toString("base64", offset, offset + limits.mergePartBytes);
        yield { ticket: this.plan.ticket, sequence: this.#sequence++, total: batch.length, offset, data };
      }
  }

  #send(part: ImportPart): Promise<ImportPosition> {
    return this.#parts.directory.ask(this.plan.into, "import-part", part).catch(() => ({}));
  }

  /** Sends a part again if it was lost, or arrived before its predecessor. */
  async #confirm(part: ImportPart, position: ImportPosition): Promise<void> {
    const isApplied = ({ next = 0, status }: ImportPosition): boolean =>
      next > part.sequence && status !== "invalid";
    if (!isApplied(position) && !isApplied(await this.#ask("import-part", part)))
      throw new OutdatedCopy("BUSY", `shard ${this.plan.into} has flushed or expired the copied keys`);
  }

  /**
   * Returns the target's cluster time minus this shard's. Two entries here bound the time of one entry there.
   * Within those bounds, the result is closest to `expectedMs`, by default the offset that equal wall clocks imply.
   */
  async #measureOffset(expectedMs?: number): Promise<number> {
    const { own } = this.#parts;
    const before = await own.clusterTime();
    const target = await this.#ask("cluster-time", {});
    const after = await own.clusterTime();
    const guessMs = expectedMs ?? after.wallAheadMs - target.wallAheadMs;
    this.#check();
    return Math.min(Math.max(guessMs, target.timeMs - after.timeMs), target.timeMs - before.timeMs);
  }

  /** Sends an action to the target, and retries while that is unavailable. */
  async #ask<Name extends ActionName>(action: Name, fields: RequestOf<Name>): Promise<ReplyOf<Name>> {
    const { directory, server } = this.#parts;
    const endMs = server.clock.monotonicMs() + limits.mergeStalledMsMax;
    for (; ; await sleep(server.clock, retryMs)) {
      this.#check();
      try {
        return await directory.ask(this.plan.into, action, fields);
      } catch (error) {
        if (!isTransient(error) || server.clock.monotonicMs() > endMs) throw error;
      }
    }
  }

  async #log(step: string): Promise<void> {
    if (!(await this.#parts.own.change(step, this.plan.ticket)))
      throw new KvorumError("BUSY", "it was canceled");
  }

  /** Throws if the attempt or its copy cannot continue. */
  #check(data?: ShardExport): void {
    const { own } = this.#parts;
    if (this.#isStopped || !own.leads || own.state.ownership.exporting?.ticket !== this.plan.ticket)
      throw new KvorumError("NOT_LEADER", `shard ${own.number} has lost its leader`);
    if (data?.isOutdated) throw new OutdatedCopy("BUSY", `shard ${own.number} was flushed during the copy`);
    if (data?.hasOverflowed) throw tooBusy(data);
  }
}

function tooBusy({ largestKey }: ShardExport): KvorumError {
  const example =
    largestKey &&
    `, such as ${JSON.stringify(largestKey.key.toString("utf8", 0, 100))} (${largestKey.bytes} bytes)`;
  return new KvorumError(
    "ERR",
    `keys change faster than they can be copied${example ?? ""}: merge the shards when there are fewer writes`,
  );
}
