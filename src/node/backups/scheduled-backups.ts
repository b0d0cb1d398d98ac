import { KvorumError } from "../../base/errors.ts";
import { limits } from "../../base/limits.ts";
import { backupName, nodeIdOf } from "../../log/snapshots/backup-name.ts";
import type { SnapshotMeta } from "../../log/snapshots/snapshot-file.ts";
import { decodeMemberMetadata } from "../../peers/member-metadata.ts";
import type { Clock, Timer } from "../../platform/clock.ts";
import type { Disk } from "../../platform/disk/disk.ts";
import type { Logger } from "../../platform/logger.ts";
import type { S3Access } from "../../platform/s3/location.ts";
import type { Replica } from "../../replica/contract.ts";
import type { LogHistory } from "../../replica/snapshots/log-history.ts";
import type { BackupState } from "../../server/context.ts";
import { isNotCurrent, refuseDivergent, takeBackup } from "../../server/take-backup.ts";
import { BackupCatalog } from "./backup-catalog.ts";
import { type BackupDestination, backupDestinationOf } from "./backup-destination.ts";

export interface BackupPlan {
  /** A directory, or a location in a bucket: "s3://bucket/folder". */
  readonly directory: string;
  /** The endpoint and credentials for the bucket; absent for a directory. */
  readonly access?: S3Access | undefined;
  /** Time from one backup to the next. */
  readonly everyMs: number;
  /** How many of this node's backups are kept. */
  readonly keep: number;
  /** The interval at which the log is archived; absent if it is not. */
  readonly logEveryMs?: number;
}

export interface BackupParts {
  readonly disk: Disk;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly replica: Replica;
  /** The node ID in file names. See `writerIdOf`. It can change until there is a `history`. */
  readonly nodeId: string;
  /** Returns the applied log; undefined until the node has loaded its data and belongs to a cluster. */
  readonly history: () => LogHistory | undefined;
}

/**
 * Writes backups of a running node into a directory or a bucket, and deletes the oldest ones after each success. The file names record
 * when the last one was made, so a restart neither skips a backup nor adds one.
 */
export class ScheduledBackups implements BackupState {
  readonly catalog: BackupCatalog;
  #isRequested = false;
  /** Whether the last periodic check failed to list the destination, write a backup or delete one. */
  #hasFailed = false;
  /** When the first backup became due, in Unix milliseconds. */
  #startedMs: number;
  readonly #plan: BackupPlan;
  readonly #parts: BackupParts;
  readonly #destination: BackupDestination;
  #timer: Timer;
  #work: Promise<void> | undefined;
  /** The backup just written, while older ones still have to be pruned; otherwise undefined. */
  #unpruned: { readonly name: string; readonly isEarly: boolean } | undefined;
  /**
   * The number of failed state checks when the newest backup began. If it increases, that backup may contain
   * corrupt data.
   */
  #failedChecks = 0;
  /** When a failure was last logged, in monotonic ms. */
  #loggedMs = Number.NEGATIVE_INFINITY;
  /** The delay before the next check if the current one fails. */
  #retryMs = 0;
  #isClosed = false;

  constructor(plan: BackupPlan, parts: BackupParts) {
    this.#plan = plan;
    this.#parts = parts;
    this.#destination = backupDestinationOf(plan.directory, plan.access, parts);
    this.catalog = new BackupCatalog(plan, parts, this.#destination);
    this.#startedMs = parts.clock.wallMs();
    this.#timer = this.#checkWhenServing(Math.min(checkMs, plan.everyMs));
  }

  get lastMs(): number {
    return this.catalog.newest?.atMs ?? 0;
  }

  get isWindowShort(): boolean {
    return this.catalog.isWindowShort;
  }

  /**
   * Whether backups are healthy. False after a failed check, and while a backup is overdue by more than one
   * interval, for example because an attempt hangs.
   */
  get isOk(): boolean {
    const { everyMs } = this.#plan;
    const dueMs = this.lastMs > 0 ? this.lastMs + everyMs : this.#startedMs;
    return !this.#hasFailed && this.#parts.clock.wallMs() - dueMs <= Math.max(everyMs, checkMs);
  }

  /** Makes a backup due now. Does nothing during a check, so callers repeat it until `catalog` has a suitable one. */
  request(): void {
    if (this.#work !== undefined || this.#isRequested || this.#isClosed) return;
    this.#isRequested = true;
    // After a failure, the retry is already scheduled.
    if (this.#hasFailed) return;
    this.#timer.cancel();
    this.#timer = this.#checkAfter(0);
  }

  /** Stops the schedule, aborts a backup in progress and waits for it to end. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer.cancel();
    this.#destination.close();
    await this.#work;
  }

  /**
   * Schedules the first check for a due backup: once the member has loaded its data and knows a leader, or
   * after `waitMs` at the latest.
   */
  #checkWhenServing(waitMs: number): Timer {
    const { clock, replica } = this.#parts;
    return clock.after(startPollMs, () => {
      const { isLoading, growthError, hasLeader } = replica.availability;
      const isStarting = isLoading || (growthError === undefined && !hasLeader);
      if (isStarting && waitMs > startPollMs) this.#timer = this.#checkWhenServing(waitMs - startPollMs);
      else this.#beginCheck();
    });
  }

  #checkAfter(delayMs: number): Timer {
    return this.#parts.clock.after(Math.min(delayMs, this.#plan.everyMs), () => this.#beginCheck());
  }

  #beginCheck(): void {
    this.#work = this.#check().finally(() => {
      this.#work = undefined;
    });
  }

  async #check(): Promise<void> {
    const { clock, logger } = this.#parts;
    const { directory, everyMs } = this.#plan;
    if (this.#parts.history() === undefined || this.isJoiningSplit()) {
      this.#startedMs = clock.wallMs();
      this.#timer = this.#checkWhenServing(Math.min(checkMs, everyMs));
      return;
    }
    let delayMs: number;
    this.#retryMs = limits.backupRetryMsMin;
    try {
      await this.#backUpIfDue();
      await this.#prune();
      if (this.#hasFailed) logger.info(`backups into ${directory} work again`);
      this.#hasFailed = false;
      delayMs = Math.min(checkMs, Math.max(1, this.lastMs + everyMs - clock.wallMs()));
    } catch (error) {
      if (!this.#isClosed) this.#failed(error);
      delayMs = this.#retryMs;
    }
    if (!this.#isClosed) this.#timer = this.#checkAfter(delayMs);
  }

  /**
   * Whether this node was started for a split and its shard has no slots yet. A backup of its copy of the parent
   * would postpone the first backup of the new shard by a whole interval.
   */
  isJoiningSplit(): boolean {
    const { replica, nodeId } = this.#parts;
    const about =
      replica.status?.configuration.members.find(({ id }) => id === nodeIdOf(nodeId))?.about ?? "";
    const { parent } = replica.store.shard.ownership;
    return decodeMemberMetadata(about)?.split !== undefined || parent !== undefined;
  }

  #failed(error: unknown): void {
    const { clock, logger } = this.#parts;
    const isRepeated = this.#hasFailed && clock.monotonicMs() - this.#loggedMs < checkMs;
    this.#hasFailed = true;
    if (isRepeated) return;
    this.#loggedMs = clock.monotonicMs();
    logger.error(`the backup into ${this.#plan.directory} failed: ${textOf(error)}; retrying`);
  }

  get #isOnSchedule(): boolean {
    return this.lastMs > 0 && this.#parts.clock.wallMs() - this.lastMs < this.#plan.everyMs;
  }

  async #backUpIfDue(): Promise<void> {
    const { clock, logger, nodeId, replica, history } = this.#parts;
    // The log archiver also lists the backups periodically.
    if (this.#plan.logEveryMs === undefined || this.#hasFailed || !this.#isOnSchedule)
      await this.catalog.refresh();
    const isEarly = this.#isOnSchedule;
    if (isEarly && !this.#isRequested) return;
    // The new backup must become the newest one, even if the clock was set back.
    const atMs = Math.max(clock.wallMs(), this.lastMs + 1);
    const name = backupName(nodeId, atMs, history()!);
    const meta = await this.#write(name).catch((error: unknown) => {
      if (!isNotCurrent(error)) this.#retryMs = retryMsFor(replica.store.residentBytes);
      throw error;
    });
    this.catalog.add({ name, atMs }, meta);
    this.#isRequested = false;
    this.#unpruned = { name, isEarly };
    logger.info(`backup ${name}: ${meta.keys.reduce((sum, count) => sum + count, 0)} keys`);
  }

  async #write(name: string): Promise<SnapshotMeta> {
    this.#failedChecks = this.#parts.replica.persistence!.stateCheck.failed;
    const snapshot = await takeBackup(this.#parts.replica);
    const isOwn = (found: string): boolean => this.catalog.isOwnName(found);
    try {
      // The node may have become a learner of a split while it waited for the snapshot.
      if (this.isJoiningSplit() || !isOwn(name))
        throw new KvorumError("CLUSTERDOWN", "this node's shard has no slots yet");
      return await this.#destination.write(name, snapshot, () => this.#throwIfAborted(), isOwn);
    } finally {
      await snapshot.release();
    }
  }

  #throwIfAborted(): void {
    if (this.#isClosed) throw new Error("the node stops");
    this.#throwIfSuspect();
  }

  /**
   * Throws if a state check has failed since the newest backup began. That backup may be corrupt, so no older
   * ones are deleted in its favor.
   */
  #throwIfSuspect(): void {
    try {
      refuseDivergent(this.#parts.replica, this.#failedChecks);
    } catch (error) {
      this.#unpruned = undefined;
      throw error;
    }
  }

  /** Deletes the oldest backups beyond the `keep` limit, but only if the destination lists the new backup. */
  async #prune(): Promise<void> {
    if (this.#unpruned === undefined) return;
    const { keep, everyMs, logEveryMs } = this.#plan;
    const { name: written, isEarly } = this.#unpruned;
    await this.catalog.refresh();
    const { all } = this.catalog;
    const old = all.slice(0, all.findIndex(({ name }) => name === written) + 1).slice(0, -keep);
    for (const [at, backup] of old.entries()) {
      // Up to `keep` backups that the archive has requested do not shorten the period that the schedule covers.
      const isNeeded =
        this.lastMs - all[at + 1]!.atMs < (keep - 1) * everyMs || this.lastMs - backup.atMs < keep * everyMs;
      if (logEveryMs !== undefined && old.length - at <= keep && isNeeded) break;
      this.#throwIfSuspect();
      await this.catalog.remove(backup, isEarly).catch((error: unknown) => {
        throw new Error(`${written} was written, but ${backup.name} cannot be deleted: ${textOf(error)}`);
      });
    }
    this.#unpruned = undefined;
  }
}

/**
 * Returns the delay before a failed backup is retried. It grows with the size of the data, because each
 * attempt takes a full snapshot.
 */
function retryMsFor(storeBytes: number): number {
  const delayMs = limits.backupRetryMsMin + storeBytes / limits.backupRetryBytesPerMs;
  return Math.min(delayMs, limits.backupRetryMsMax);
}

function textOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
/** The interval between checks for a due backup, and between log messages about a persistent failure. */
const checkMs = 60_000;
/** The interval at which a starting node polls whether it is ready for the first backup check. */
const startPollMs = 1000;
