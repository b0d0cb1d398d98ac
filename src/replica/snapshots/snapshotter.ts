import { assert } from "../../base/assert.ts";
import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { reached } from "../../base/reached.ts";
import type { Engine } from "../../engine/engine.ts";
import { SnapshotImage } from "../../engine/snapshot/image.ts";
import type { SnapshotMeta } from "../../log/snapshots/snapshot-file.ts";
import type { SnapshotStore } from "../../log/snapshots/snapshots.ts";
import type { SnapshotWriter } from "../../log/snapshots/unfinished-snapshot.ts";
import type { Wal } from "../../log/wal/wal.ts";
import { type Clock, yieldToEventLoop } from "../../platform/clock.ts";
import type { Logger } from "../../platform/logger.ts";
import type { ReplayCost } from "../apply/replay-cost.ts";
import type { HeldSnapshot, SaveStats } from "../contract.ts";
import type { Member } from "../member.ts";
import type { LogHistory } from "./log-history.ts";
import type { SnapshotPacer } from "./pacer.ts";
import { stateMetaOf } from "./state-meta.ts";

export interface SnapshotterParts {
  readonly engine: Engine;
  readonly member: Member;
  readonly log: Wal;
  readonly cost: ReplayCost;
  readonly pacer: SnapshotPacer;
  readonly store: SnapshotStore;
  readonly history: LogHistory;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly clusterId: string;
  readonly hashKey: readonly [number, number];
  /** The bytes of buffered records above which writes are delayed and the file is written without throttling. */
  readonly pendingBytesMax: number;
  /**
   * Resolves when the state check has closed its point-in-time view of the engine (`SnapshotImage`), of which
   * only one can exist. Returns undefined if it has none open.
   */
  readonly awaitImage: () => Promise<unknown> | undefined;
}

/**
 * Takes snapshots, one at a time, while writes continue, and deletes the log entries that they cover.
 *
 * A point-in-time view (`SnapshotImage`) is opened between two entries. A bounded part of it is serialized per event
 * loop iteration and written to the file at a throttled rate. Records are copied just before their first
 * change and buffered in memory. If the buffer grows too large, new writes are delayed until the disk has
 * caught up.
 */
export class Snapshotter {
  isSaving = false;
  lastSaveOk = true;
  readonly saves: SaveStats = { count: 0, startedMs: 0, lastDurationMs: undefined, copiedBytes: 0 };
  /** When the last snapshot failed, in monotonic ms. */
  failedMs: number = Number.NEGATIVE_INFINITY;
  #isLowOnSpace = false;
  readonly #parts: SnapshotterParts;
  /** Whether the current snapshot is written without throttling. */
  #isUnthrottled = false;
  #current: Promise<void> = Promise.resolve();
  #abortReason: string | undefined;
  /**
   * Why snapshots are forbidden, if the engine's state cannot be trusted. Setting it also aborts the current
   * snapshot.
   */
  refusal: string | undefined;

  constructor(parts: SnapshotterParts) {
    this.#parts = parts;
  }

  /** Whether the disk is almost full. Only the newest snapshot and the log after it are kept then. */
  get isShort(): boolean {
    return this.#isLowOnSpace;
  }

  set isShort(isShort: boolean) {
    this.#isLowOnSpace = isShort;
    this.#parts.store.trash.setLowOnSpace(isShort);
    // Allow an immediate retry after a failed snapshot: it can now borrow the log's reserved disk space and
    // may succeed.
    if (isShort) this.failedMs = Number.NEGATIVE_INFINITY;
  }

  /** When the newest snapshot was taken, in ms since 1970; 0 if there is none. */
  get lastSaveMs(): number {
    return this.#parts.store.newest()?.createdWallMs ?? 0;
  }

  /** Takes a snapshot, or joins the one in progress. With `isUnthrottled` it is written without throttling. */
  save(isUnthrottled: boolean): Promise<void> {
    this.#isUnthrottled ||= isUnthrottled;
    if (!this.isSaving) {
      this.isSaving = true;
      this.#current = this.#save();
    }
    return this.#current;
  }

  /** Takes a snapshot that begins after this call, and retains its file until the caller releases it. */
  async saveAndHold(): Promise<HeldSnapshot> {
    // Wait for a snapshot in progress, ignoring its result, and then take a new one. The running one may lack
    // writes that were acknowledged since it began.
    if (this.isSaving) await this.save(true).catch(() => {});
    await this.save(true);
    const { store } = this.#parts;
    return store.openPinned(store.newest()!);
  }

  /** Aborts the current snapshot, if there is one. Resolves when it has ended. */
  async abort(reason: string): Promise<void> {
    this.#abortReason = reason;
    await this.#current.catch(() => {});
    this.#abortReason = undefined;
  }

  async #save(): Promise<void> {
    const { clock, logger } = this.#parts;
    this.saves.count++;
    this.saves.copiedBytes = 0;
    this.saves.startedMs = clock.monotonicMs();
    const wasLowOnSpace = this.isShort;
    try {
      await this.#writeUsingReserve();
      this.lastSaveOk = true;
      await this.dropLog();
    } catch (error) {
      if (this.#abortReason !== undefined) {
        logger.info(`the snapshot was aborted: ${this.#abortReason}`);
        throw error;
      }
      this.lastSaveOk = false;
      // No backoff if the disk became full meanwhile, because the next attempt can borrow space from the log.
      if (this.isShort === wasLowOnSpace) this.failedMs = clock.monotonicMs();
      logger.error(`the snapshot failed: ${error instanceof Error ? error.message : String(error)}`);
      throw error;
    } finally {
      this.isSaving = false;
      this.saves.lastDurationMs = clock.monotonicMs() - this.saves.startedMs;
      this.#parts.pacer.snapshot = "none";
      this.#isUnthrottled = false;
    }
  }

  /** Writes a snapshot. On a full disk it borrows the log's reserved space for its first bytes. */
  async #writeUsingReserve(): Promise<void> {
    if (!this.isShort) return this.#write();
    const { log, engine } = this.#parts;
    try {
      await log.lendSpace(engine.recordBytes);
      await this.#write();
    } finally {
      log.endLoan();
    }
  }

  /**
   * Deletes the log up to the older of the two retained snapshots, which recovery uses if the newer one is
   * damaged. On an almost full disk, only the newest snapshot and the log after it are kept.
   */
  async dropLog(): Promise<void> {
    const { store, log, history } = this.#parts;
    const coveredIndex = store.newest()?.index ?? 0;
    const upTo = await (this.isShort ? store.keepNewest() : history.compactableIndex(store.oldestIndex));
    assert(upTo <= coveredIndex, "only entries that a snapshot covers are removed");
    await log.compact(upTo);
  }

  /**
   * Whether a snapshot is needed because the newest one is damaged, or does not cover a damaged log segment
   * whose entries are applied.
   */
  get isRepairDue(): boolean {
    const { store, log, member } = this.#parts;
    const newest = store.newest();
    const isDue = (index: number): boolean => index > (newest?.index ?? 0) && index <= member.appliedIndex;
    // Check the unreadable entry as well as the damaged segment's last one. The last one may not commit until
    // a lagging member, which cannot be sent the unreadable entry, has received a snapshot.
    return store.isDamaged(newest) || isDue(log.damagedIndex) || isDue(log.unreadableIndex);
  }

  /**
   * Deletes a damaged log segment, which would fail the next start, and the older snapshot that depends on
   * it. Does nothing until the newest snapshot covers the segment and the log has moved on to another one.
   */
  async dropDamagedLog(): Promise<void> {
    const { store, log, logger } = this.#parts;
    const { damagedIndex } = log;
    if (damagedIndex === 0 || damagedIndex > (store.newest()?.index ?? 0) || log.durableIndex <= damagedIndex)
      return;
    await log.compact(await store.keepNewest());
    if (log.damagedIndex === 0)
      logger.info(`a snapshot has replaced the damaged log up to entry ${damagedIndex}`);
  }

  async #write(): Promise<void> {
    const { engine, member, store, clock, logger, cost, pacer } = this.#parts;
    const released = this.#parts.awaitImage();
    if (released !== undefined) await released;
    pacer.snapshot = "pending";
    for (this.#throwIfAborted(); !member.isBetweenEntries; this.#throwIfAborted())
      await yieldToEventLoop(clock);
    pacer.snapshot = "writing";
    const startMs = clock.monotonicMs();
    const { totalMs } = cost;
    const meta = this.#meta();
    const image = new SnapshotImage(engine);
    let writer: SnapshotWriter | undefined;
    try {
      writer = await store.create(meta);
      const serializeMs = await this.#fill(image, writer);
      this.#throwIfAborted();
      await writer.finish();
      // Loading a snapshot takes about as long as serializing it, or longer.
      cost.saved(totalMs, serializeMs);
      const seconds = ((clock.monotonicMs() - startMs) / 1000).toFixed(1);
      logger.info(`snapshot up to entry ${meta.index} in ${seconds} s`);
    } catch (error) {
      await writer?.drop();
      throw error;
    } finally {
      image.close();
      member.hold(false);
    }
  }

  /** Writes all records. Resolves with the time that serializing them took. */
  async #fill(image: SnapshotImage, writer: SnapshotWriter): Promise<number> {
    const { member, clock, pendingBytesMax, pacer, store } = this.#parts;
    let serializeMs = 0;
    // A longer step means that the process was paused.
    const elapsedMs = (sinceMs: number): number =>
      Math.min(clock.monotonicMs() - sinceMs, limits.longPauseMs);
    for (let hasMore = true; hasMore;) {
      this.#throwIfAborted();
      let startMs = clock.monotonicMs();
      const untilMs = startMs + limits.imageMsPerTurn;
      for (let left = limits.imageRecordsPerTurn; left > 0 && hasMore; left -= limits.imageRecordsPerStep) {
        hasMore = image.next(limits.imageRecordsPerStep);
        if (clock.monotonicMs() >= untilMs) break;
      }
      this.saves.copiedBytes = Math.max(this.saves.copiedBytes, image.residentBytes);
      for (let chunk = image.take(); chunk !== undefined; chunk = image.take()) {
        const isBehind = image.pendingBytes > pendingBytesMax;
        member.hold(isBehind);
        // Only this member's clients can be delayed. Writes from the other members continue to add records.
        writer.isUnthrottled = this.#isUnthrottled || isBehind || pacer.isUrgent;
        // An unthrottled file can grow faster than old files are deleted, so delete them now.
        if (writer.isUnthrottled) void store.trash.flush();
        const written = writer.write(chunk);
        serializeMs += elapsedMs(startMs);
        await written;
        startMs = clock.monotonicMs();
      }
      serializeMs += elapsedMs(startMs);
      member.hold(image.pendingBytes > pendingBytesMax);
      await yieldToEventLoop(clock);
    }
    return serializeMs;
  }

  #throwIfAborted(): void {
    if (this.refusal !== undefined) throw new KvorumError("ERR", this.refusal);
    if (this.#abortReason === undefined) return;
    reached("own-snapshot-given-up");
    throw new KvorumError("ERR", this.#abortReason);
  }

  #meta(): SnapshotMeta {
    const { engine, member, clock, clusterId, hashKey } = this.#parts;
    return {
      ...stateMetaOf(engine),
      clusterId,
      hashKey,
      index: member.appliedIndex,
      term: member.appliedTerm,
      configuration: member.placed.configuration,
      configurationIndex: member.placed.index,
      createdWallMs: clock.wallMs(),
    };
  }
}
