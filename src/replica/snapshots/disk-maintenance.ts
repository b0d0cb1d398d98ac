import { limits } from "../../base/limits.ts";
import { reached } from "../../base/reached.ts";
import type { Engine } from "../../engine/engine.ts";
import type { Wal } from "../../log/wal/wal.ts";
import { type Clock, sleep } from "../../platform/clock.ts";
import type { Logger } from "../../platform/logger.ts";
import type { ReplayCost } from "../apply/replay-cost.ts";
import { diskAlmostFull, diskFull } from "../errors.ts";
import type { Member } from "../member.ts";
import type { Snapshotter } from "./snapshotter.ts";

export interface DiskMaintenanceParts {
  readonly engine: Engine;
  readonly member: Member;
  readonly snapshotter: Snapshotter;
  readonly log: Wal;
  readonly cost: ReplayCost;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Bytes of log growth that trigger a snapshot; 0 disables automatic snapshots. */
  readonly snapshotLogBytes: number;
}

/** Interval at which a full disk is checked for free space. Each failed attempt may write a few MB. */
const spaceRetryMs = 1000;

/**
 * Compacts the log by taking snapshots, and handles a full disk. The log detects a lack of space before a
 * write fails. Writes that may need space are then rejected, old log segments are deleted, and a leader
 * transfers leadership.
 */
export class DiskMaintenance {
  readonly #parts: DiskMaintenanceParts;
  /** The index of the last entry that was in the log at startup. */
  readonly #lastIndexAtStart: number;
  #isRepairing = false;
  #checkedSpaceMs = Number.NEGATIVE_INFINITY;
  #lastTransferMs = Number.NEGATIVE_INFINITY;

  constructor(parts: DiskMaintenanceParts) {
    this.#parts = parts;
    this.#lastIndexAtStart = parts.log.lastIndex;
  }

  /** Called before the member starts if the disk became full during recovery. */
  beginShort(): void {
    this.#parts.snapshotter.isShort = true;
    this.#checkSpace();
  }

  /** Called when the disk becomes almost full, or has enough space again. */
  spaceChanged(isEnough: boolean): void {
    const { member, snapshotter, logger } = this.#parts;
    snapshotter.isShort = !isEnough;
    if (isEnough) {
      member.shortage = undefined;
      return;
    }
    this.tick();
    if (!snapshotter.isSaving) snapshotter.dropLog().catch((error) => logger.error(String(error)));
  }

  /**
   * Takes a snapshot if the log has grown enough or would take too long to replay, and checks a full disk for
   * free space. Called periodically.
   */
  tick(): void {
    const { clock, engine, member, snapshotter, log, cost, snapshotLogBytes } = this.#parts;
    const { persistence } = member;
    if (snapshotter.isShort) this.#checkSpace();
    if (!this.#isRepairing) void this.#repair(snapshotter);
    const isUnchanged = persistence.entriesSinceSave === 0 && member.isBetweenEntries;
    if (snapshotLogBytes === 0 || persistence.isSaving || isUnchanged) return;
    if (clock.monotonicMs() < snapshotter.failedMs + limits.snapshotRetryMs) return;
    // A snapshot would slow down the replay of the log after a restart, for which clients are waiting.
    const isReplaying = member.appliedIndex < Math.min(this.#lastIndexAtStart, member.consensus.commitIndex);
    if (isReplaying && !snapshotter.isShort && !cost.isOverLimit) return;
    const { recordBytes, residentBytes } = engine;
    const sizeShare = this.#bytesSinceSave(log) / Math.max(snapshotLogBytes, residentBytes);
    // Ordinary writes reach the size limit soon anyway, and earlier snapshots would slow them down.
    const isExpensive = sizeShare < 0.5 ? cost.isSnapshotDue : cost.isOverLimit;
    // On a full disk, a snapshot frees space if it is smaller than the log that it replaces.
    const isSnapshotDue = snapshotter.isShort
      ? log.bytesFreedBy(member.appliedIndex) > recordBytes
      : sizeShare > 1 || isExpensive;
    if (isSnapshotDue) persistence.save(false).catch(() => {});
  }

  /** Replaces a damaged snapshot or log segment with a new snapshot. If that fails, transfers leadership. */
  async #repair(snapshotter: Snapshotter): Promise<void> {
    const { clock, logger } = this.#parts;
    this.#isRepairing = true;
    try {
      if (snapshotter.isRepairDue) await snapshotter.save(true);
      else await snapshotter.dropDamagedLog();
    } catch (error) {
      logger.error(
        `cannot replace damaged files: ${(error as Error).message}; trying again in ${limits.snapshotRetryMs / 1000} s`,
      );
      this.#transferLeadership();
      await sleep(clock, limits.snapshotRetryMs);
    }
    this.#isRepairing = false;
  }

  /**
   * Estimates the log bytes written since the newest snapshot. The log also retains entries back to the
   * previous one.
   */
  #bytesSinceSave({ bytes, firstIndex, lastIndex }: Wal): number {
    return (
      (bytes * this.#parts.member.persistence.entriesSinceSave) / Math.max(1, lastIndex - firstIndex + 1)
    );
  }

  /**
   * Rejects writes that may need space, or all writes once the log itself has none, and checks whether space
   * has been freed. A leader transfers leadership to a member that may have space.
   */
  #checkSpace(): void {
    const { clock, member, log } = this.#parts;
    member.shortage = log.availableBytes > limits.logMinFreeBytes ? diskAlmostFull : diskFull;
    const nowMs = clock.monotonicMs();
    if (nowMs >= this.#checkedSpaceMs + spaceRetryMs) {
      this.#checkedSpaceMs = nowMs;
      log.retrySpare();
    }
    this.#transferLeadership();
  }

  /** Transfers leadership, at most once per `limits.fullLeaderRetryMs`. */
  #transferLeadership(): void {
    const { clock, member } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (!member.leads || member.consensus.isAlone || nowMs < this.#lastTransferMs + limits.fullLeaderRetryMs)
      return;
    reached("full-leader-hands-over");
    this.#lastTransferMs = nowMs;
    member.transferLeadership().catch(() => {});
  }
}
