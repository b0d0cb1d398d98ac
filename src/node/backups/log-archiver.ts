import { limits } from "../../base/limits.ts";
import { isChanging } from "../../engine/state/shard/ownership.ts";
import { archivedBytes } from "../../log/archive/archive-file.ts";
import type { ArchiveWriter } from "../../log/archive/archive-name.ts";
import { ownershipOf } from "../../log/check/shard-set.ts";
import { entryKinds } from "../../log/entry.ts";
import { baseOf } from "../../log/retention/retained-files.ts";
import type { SnapshotMeta } from "../../log/snapshots/snapshot-file.ts";
import type { Timer } from "../../platform/clock.ts";
import { withTimeout } from "../../platform/retry.ts";
import { TransientError } from "../../platform/s3/errors.ts";
import type { Entry, EntryId } from "../../raft/types.ts";
import { catchUp } from "../../replica/caller.ts";
import type { LogHistory } from "../../replica/snapshots/log-history.ts";
import type { ArchiveState } from "../../server/context.ts";
import { ArchiveScan } from "./archive-scan.ts";
import { ArchiveStore } from "./archive-store.ts";
import type { BackupParts, BackupPlan, ScheduledBackups } from "./scheduled-backups.ts";

export interface ArchiverParts extends BackupParts {
  readonly backups: ScheduledBackups;
}

/** The last archived entry, and the time up to which the archive is complete. */
interface Position extends EntryId {
  readonly coveredWallMs: number;
}

const pollMs = 200;
const retryMs = 1000;
/** The archive is overdue if it lags by this much more than its interval. Failures are logged at this interval too. */
const overdueMs = 60_000;
/** How long a shutdown waits for a linearizable read, which cannot succeed once most members have stopped. */
const confirmMsMax = 300;
/** After a write, the time is recorded in this many more intervals, because a recovery often targets that period. */
const filesBeforeIdle = 2;
/** A scan lists one more page for this many new files, so that a busy member's larger archive is checked in time. */
const filesPerScanPage = 4;
/** The pause after a scan as a multiple of its duration, and its limit. Reading a large directory takes seconds. */
const scanRestFactor = 100;
const scanRestMsMax = 3_600_000;

/**
 * Copies a member's applied entries to the backup destination. Each member writes its own sequence of files, so
 * elections need no coordination. A sequence starts at a backup, and continues after a restart.
 */
export class LogArchiver implements ArchiveState {
  gaps = 0;
  pruneError: string | undefined;
  readonly #directory: string;
  readonly #everyMs: number;
  readonly #parts: ArchiverParts;
  readonly #store: ArchiveStore;
  readonly #scan: ArchiveScan;
  readonly #timer: Timer;
  /** Undefined until the archive has been read, and while it waits for a backup to start from. */
  #position: Position | undefined;
  #hasResumed = false;
  #isInGap = false;
  /** Whether files may be missing, so that the archive must be listed before it counts as complete. */
  #isSuspect = false;
  /** When the last scan began and when the next is due, in monotonic ms. None is due during a scan. */
  #scannedMs = Number.NEGATIVE_INFINITY;
  #scanDueMs = 0;
  #filesSinceScan = 0;
  #filesSinceWrite = filesBeforeIdle;
  /** When the last file was written, in monotonic ms. */
  #writtenMs = Number.NEGATIVE_INFINITY;
  /** When the last successful linearizable read began. Every entry that was committed by then has been applied. */
  #confirmed: { readonly wallMs: number; readonly monotonicMs: number } | undefined;
  /** When the archive was last complete, and when the next attempt is due, in monotonic ms. */
  #completeMs: number;
  #dueMs = 0;
  /** The value of `LogHistory.appendedBytes` at which the next attempt begins early. */
  #dueBytes = Number.POSITIVE_INFINITY;
  /** When the current failure was last logged, in monotonic ms; undefined if there is none. */
  #failedMs: number | undefined;
  /** The oldest backup at the last pruning. */
  #prunedFor: string | undefined;
  #isPruning = false;
  #work: Promise<void> | undefined;
  #isClosed = false;

  constructor(plan: BackupPlan, everyMs: number, parts: ArchiverParts) {
    this.#directory = plan.directory;
    this.#everyMs = everyMs;
    this.#parts = parts;
    this.#store = new ArchiveStore(plan, parts);
    this.#completeMs = parts.clock.monotonicMs();
    this.#scan = new ArchiveScan(this.#store, parts.backups.catalog, parts.clock, everyMs);
    this.#timer = parts.clock.every(pollMs, () => this.#poll());
  }

  get lagMs(): number {
    return this.#parts.clock.monotonicMs() - this.#completeMs;
  }

  get isOk(): boolean {
    return this.#failedMs === undefined && !this.#isInGap && this.lagMs <= this.#everyMs + overdueMs;
  }

  get isWindowShort(): boolean {
    return this.#scan.isWindowShort;
  }

  /** Lets the last file cover the time up to the shutdown. Call this while the member still serves reads. */
  async beginShutdown(): Promise<void> {
    const history = this.#history;
    if (history !== undefined) await withTimeout(this.#parts.clock, confirmMsMax, this.#confirm(history));
  }

  /** Stops archiving. With `flushes`, first archives the remaining entries, within a time limit. */
  async close(flushes: boolean): Promise<void> {
    const { clock, logger } = this.#parts;
    const history = this.#history;
    this.#timer.cancel();
    if (flushes && history !== undefined) {
      const flushed = Promise.resolve(this.#work).then(() => this.#archive(history, true));
      await withTimeout(
        clock,
        limits.archiveCloseMsMax,
        flushed.catch((error: unknown) => this.#failed(error)),
      );
      if ((this.#position?.index ?? 0) < history.appliedIndex)
        logger.info(
          `the last entries are not in the log archive in ${this.#directory}; archiving continues at the next start`,
        );
    }
    this.#isClosed = true;
    this.#store.close();
  }

  /** The log to archive. A learner of a split has none, because it only holds a copy of the parent shard. */
  get #history(): LogHistory | undefined {
    const history = this.#parts.history();
    return history === undefined || this.#parts.backups.isJoiningSplit() ? undefined : history;
  }

  get #writer(): ArchiveWriter {
    const { clusterId, group } = this.#parts.history()!;
    return { nodeId: this.#parts.nodeId, clusterId, group };
  }

  /** An idle member alternates between a file that records the time and a scan, and pauses after each. */
  get #isIdleFileDue(): boolean {
    if (this.#filesSinceWrite < filesBeforeIdle) return true;
    const pauseMs = this.#store.idlePauseMs;
    const dueMs = Math.max(this.#writtenMs + 2 * pauseMs, this.#scannedMs + pauseMs);
    return this.#parts.clock.monotonicMs() >= Math.min(dueMs, this.#writtenMs + 3 * pauseMs);
  }

  #poll(): void {
    const { clock, backups } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (nowMs >= this.#scanDueMs) void this.#continueScan();
    const isDue = nowMs >= this.#dueMs || (this.#parts.history()?.appendedBytes ?? 0) >= this.#dueBytes;
    if (this.#work !== undefined || !isDue) return;
    const history = this.#history;
    if (history === undefined) {
      this.#completeMs = nowMs;
      return;
    }
    this.#work = this.#attempt(history).finally(() => {
      this.#work = undefined;
    });
    if (this.#hasResumed && backups.catalog.all[0]?.name !== this.#prunedFor && !this.#isPruning)
      void this.#prune();
  }

  async #attempt(history: LogHistory): Promise<void> {
    const { clock, logger } = this.#parts;
    const startMs = clock.monotonicMs();
    this.#dueBytes = history.appendedBytes + limits.archiveFileBytes;
    try {
      const isCurrent = await this.#confirm(history);
      await this.#archive(history, this.#isIdleFileDue);
      if (isCurrent) await this.#requestBackupIfNeeded(history);
      if (this.#isInGap) this.#dueMs = startMs + retryMs;
      if (this.#position === undefined) return;
      // Half a poll of tolerance keeps timer jitter from postponing the attempt to the following poll.
      this.#dueMs = startMs + (isCurrent ? this.#everyMs : retryMs) - pollMs / 2;
      if (this.#failedMs !== undefined) logger.info(`the log archive in ${this.#directory} works again`);
      this.#failedMs = undefined;
    } catch (error) {
      this.#dueMs = clock.monotonicMs() + retryMs;
      this.#dueBytes = Number.POSITIVE_INFINITY;
      this.#failed(error);
    }
  }

  /** Resolves with whether this member has applied everything that the cluster had committed at the call. */
  async #confirm({ wallMs }: LogHistory): Promise<boolean> {
    const monotonicMs = this.#parts.clock.monotonicMs();
    if ((await catchUp(this.#parts.replica)) !== "") return false;
    this.#confirmed = { wallMs, monotonicMs };
    return true;
  }

  /** Writes the applied entries that the archive lacks. If only time has passed, `recordsTime` decides. */
  async #archive(history: LogHistory, recordsTime: boolean): Promise<void> {
    const confirmed = this.#confirmed;
    // A restarted member may not yet have applied the entries that it has archived.
    if (confirmed === undefined) return;
    this.#position ??= await this.#findPosition(history);
    if (this.#position === undefined) return;
    // Test a failed destination first, so that gaps cause no backups while it cannot take the log.
    if (this.#failedMs !== undefined) await this.#append(history, [], 0);
    const { appliedIndex } = history;
    const persistence = this.#parts.replica.persistence!;
    // Without this sync, a machine crash could replace entries that are already archived.
    if (persistence.fsync === "interval") await persistence.sync();
    while (this.#position.index < appliedIndex && !this.#isClosed) {
      const entries = await readForFile(history, this.#position.index + 1, appliedIndex);
      if (entries.length === 0) return this.#beginGap(history, notInLog(this.#position));
      const isLast = entries.at(-1)!.index === appliedIndex;
      if (isLast && isIdle(entries) && !recordsTime) break;
      await this.#append(history, entries, isLast ? confirmed.wallMs : 0);
    }
    if (this.#isClosed) return;
    if (recordsTime && this.#position.coveredWallMs < confirmed.wallMs)
      await this.#append(history, [], confirmed.wallMs);
    if (this.#isSuspect) {
      const loss = await this.#findLoss(this.#position);
      this.#isSuspect = false;
      if (loss !== undefined) return this.#beginGap(history, loss);
    }
    this.#completeMs = confirmed.monotonicMs;
    this.#isInGap = false;
  }

  /** Writes the next file. It covers the time up to `wallMs`, and at least what the previous file covers. */
  async #append(history: LogHistory, entries: readonly Entry[], wallMs: number): Promise<void> {
    const previous = this.#position!;
    const { index, term } = entries.at(-1) ?? previous;
    const coveredWallMs = Math.max(previous.coveredWallMs, wallMs);
    const header = {
      nodeId: this.#parts.nodeId,
      clusterId: history.clusterId,
      group: history.group,
      previousIndex: previous.index,
      previousTerm: previous.term,
      lastIndex: index,
      lastTerm: term,
      coveredWallMs,
      skipped: history.skipped,
    };
    const pauseMs = isIdle(entries) ? this.#store.idlePauseMs : 0;
    if (!(await this.#store.append({ header, entries }, pauseMs === 0))) this.#isSuspect = true;
    this.#writtenMs = this.#parts.clock.monotonicMs();
    this.#filesSinceWrite = isIdle(entries) ? this.#filesSinceWrite + 1 : 0;
    if (this.#filesSinceWrite > filesBeforeIdle)
      this.#scanDueMs = Math.max(this.#scanDueMs, this.#writtenMs + pauseMs);
    this.#filesSinceScan++;
    this.#position = { index, term, coveredWallMs };
    history.archivedIndex = index;
  }

  /** Looks for missing files concurrently with the archiving, because listings can be slow. */
  async #continueScan(): Promise<void> {
    const { clock } = this.#parts;
    const history = this.#history;
    if (history === undefined || this.#position === undefined || this.#isSuspect) return;
    const startMs = clock.monotonicMs();
    const pages = 1 + Math.floor(this.#filesSinceScan / filesPerScanPage);
    this.#scanDueMs = Number.POSITIVE_INFINITY;
    this.#scannedMs = startMs;
    this.#filesSinceScan = 0;
    const isIntact = await this.#scan.advance(this.#writer, this.#position.index, pages).catch(() => false);
    const restMs = Math.min(scanRestFactor * (clock.monotonicMs() - startMs), scanRestMsMax);
    this.#scanDueMs =
      clock.monotonicMs() + Math.max(limits.archiveScanMsMin, 2 * this.#store.idlePauseMs, restMs);
    if (isIntact) return;
    // The next attempt confirms the problem and reports it.
    this.#isSuspect = true;
    this.#dueMs = 0;
  }

  /** Describes what the destination lacks for a recovery from the newest backup up to `end`, if anything. */
  async #findLoss(end: EntryId): Promise<string | undefined> {
    await this.#parts.backups.catalog.refresh();
    const backup = await this.#newestBackup();
    if (backup === undefined) return "its backup is missing";
    const index = await this.#store.coveredIndex(this.#writer, backup.index, end.index);
    if (index >= end.index) return undefined;
    // A new backup may have caused the files to be pruned meanwhile.
    return backup === (await this.#newestBackup())
      ? `the file with entry ${index + 1} is missing`
      : this.#findLoss(end);
  }

  /** Finds the end of the archive, or else a backup, from which the log continues. */
  async #findPosition(history: LogHistory): Promise<Position | undefined> {
    if (!this.#hasResumed) {
      const last = await this.#store.resume(this.#writer, history.appliedIndex);
      this.#hasResumed = true;
      if (last !== undefined) {
        const end = { index: last.lastIndex, term: last.lastTerm, coveredWallMs: last.coveredWallMs };
        if (history.continuesAfter(end)) return end;
        this.#beginGap(history, notInLog(end));
      }
    }
    if (this.#isInGap) await this.#parts.backups.catalog.refresh();
    const backup = await this.#newestBackup();
    if (backup === undefined || !history.continuesAfter(backup)) return undefined;
    history.archivedIndex = backup.index;
    this.#isSuspect = true;
    return { index: backup.index, term: backup.term, coveredWallMs: Math.floor(baseOf(backup).wallMs) };
  }

  #beginGap(history: LogHistory, cause: string): void {
    this.gaps++;
    this.#isInGap = true;
    this.#position = undefined;
    history.archivedIndex = history.appliedIndex;
    this.#parts.logger.error(
      `the log archive in ${this.#directory} has a gap, because ${cause}; it restarts from a backup`,
    );
  }

  /** Requests a backup if the archive has none to start from, or a split or merge has changed the shard's slots. */
  async #requestBackupIfNeeded(history: LogHistory): Promise<void> {
    const { backups, replica } = this.#parts;
    const { lastMs } = backups;
    const backup = await this.#newestBackup();
    if (backups.lastMs !== lastMs) return;
    if (backup === undefined) {
      // The schedule takes the first backup by itself, but is slow to replace a lost or damaged one.
      if (this.#isInGap || lastMs > 0) backups.request();
      return;
    }
    const { ownership } = replica.store.shard;
    const { first, last } = ownershipOf(backup);
    const hasOtherSlots = !isChanging(ownership) && (first !== ownership.first || last !== ownership.last);
    const isTooOld = this.#position === undefined && !history.continuesAfter(backup);
    if (isTooOld || hasOtherSlots) backups.request();
  }

  async #newestBackup(): Promise<SnapshotMeta | undefined> {
    const { catalog } = this.#parts.backups;
    const { newest } = catalog;
    return newest && catalog.metaOf(newest.name);
  }

  /** Runs beside the archiving, because deleting the files of a whole day from a bucket takes minutes. */
  async #prune(): Promise<void> {
    const { backups, logger } = this.#parts;
    this.#isPruning = true;
    this.#prunedFor = backups.catalog.all[0]?.name;
    try {
      await this.#store.prune(this.#writer, async () => {
        await backups.catalog.refresh();
        return (await backups.catalog.bases())[0]?.index ?? 0;
      });
      this.pruneError = undefined;
    } catch (error) {
      const { message } = error as Error;
      if (!(error instanceof TransientError)) this.pruneError = message;
      if (!this.#isClosed)
        logger.error(
          `cannot prune the log archive in ${this.#directory}: ${message}; retrying when the next backup is deleted`,
        );
    }
    this.#isPruning = false;
  }

  #failed(error: unknown): void {
    const { clock, logger } = this.#parts;
    const isRepeated = this.#failedMs !== undefined && clock.monotonicMs() - this.#failedMs < overdueMs;
    if (isRepeated || this.#isClosed) return;
    this.#failedMs = clock.monotonicMs();
    logger.error(`cannot archive the log in ${this.#directory}: ${(error as Error).message}; retrying`);
  }
}

/** While keys have TTLs, a cluster logs the time every second even without writes. */
function isIdle(entries: readonly Entry[]): boolean {
  return entries.every(({ kind }) => kind === entryKinds.time);
}

function notInLog(lastArchived: EntryId): string {
  return `this member no longer has entry ${lastArchived.index + 1}`;
}

/** Reads as many entries of a range as fit into one file. */
async function readForFile(history: LogHistory, from: number, to: number): Promise<Entry[]> {
  const entries: Entry[] = [];
  for (let bytes = 0; from + entries.length <= to;) {
    const more = await history.read(from + entries.length, to);
    if (more.length === 0) break;
    for (const entry of more) {
      entries.push(entry);
      bytes += archivedBytes(entry);
      if (bytes >= limits.archiveFileBytes || entries.length === limits.archiveFileEntriesMax) return entries;
    }
  }
  return entries;
}
