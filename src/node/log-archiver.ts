import { limits } from "../base/limits.ts";
import { isChanging } from "../engine/state/shard/ownership.ts";
import { archivedBytes } from "../log/archive/archive-file.ts";
import { ownershipOf } from "../log/check/shard-set.ts";
import { baseOf } from "../log/retention/retained-files.ts";
import { backupName } from "../log/snapshots/backup-name.ts";
import type { SnapshotMeta } from "../log/snapshots/snapshot-file.ts";
import type { Clock, Timer } from "../platform/clock.ts";
import type { Entry, EntryId } from "../raft/types.ts";
import { catchUp } from "../replica/caller.ts";
import type { LogHistory } from "../replica/snapshots/log-history.ts";
import type { ArchiveState } from "../server/context.ts";
import { ArchiveStore } from "./archive-store.ts";
import type { BackupParts, BackupPlan, ScheduledBackups } from "./scheduled-backups.ts";

export interface ArchiverParts extends BackupParts {
  readonly backups: ScheduledBackups;
  readonly history: () => LogHistory | undefined;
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

/**
 * Copies a member's applied entries to the backup destination. Each member writes its own sequence of files, so
 * elections need no coordination. A sequence starts at a backup, and continues after a restart.
 */
export class LogArchiver implements ArchiveState {
  gaps = 0;
  readonly #directory: string;
  readonly #everyMs: number;
  readonly #parts: ArchiverParts;
  readonly #store: ArchiveStore;
  readonly #timer: Timer;
  /** Undefined until the archive has been read, and while it waits for a backup to start from. */
  #position: Position | undefined;
  #hasResumed = false;
  #isInGap = false;
  /** Whether files may be missing, so that the archive must be listed before it counts as complete. */
  #isSuspect = false;
  /** When the last periodic listing ended, in monotonic ms; infinite during one. */
  #scannedMs: number;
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
    this.#scannedMs = this.#completeMs;
    this.#timer = parts.clock.every(pollMs, () => this.#poll());
  }

  get lagMs(): number {
    return this.#parts.clock.monotonicMs() - this.#completeMs;
  }

  get isOk(): boolean {
    return this.#failedMs === undefined && !this.#isInGap && this.lagMs <= this.#everyMs + overdueMs;
  }

  /** Lets the last file cover the time up to the shutdown. Call this while the member still serves reads. */
  async beginShutdown(): Promise<void> {
    const history = this.#history;
    if (history !== undefined) await waitAtMost(this.#parts.clock, confirmMsMax, this.#confirm(history));
  }

  /** Stops archiving. With `flushes`, first archives the remaining entries, within a time limit. */
  async close(flushes: boolean): Promise<void> {
    const { clock, logger } = this.#parts;
    const history = this.#history;
    this.#timer.cancel();
    if (flushes && history !== undefined) {
      const flushed = Promise.resolve(this.#work).then(() => this.#archive(history));
      await waitAtMost(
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

  #poll(): void {
    const { clock, backups } = this.#parts;
    const nowMs = clock.monotonicMs();
    const scanMs = Math.max(limits.archiveScanMsMin, this.#store.listedFiles * limits.archiveScanMsPerFile);
    if (nowMs >= this.#scannedMs + scanMs) void this.#scan();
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
    if (backups.names?.[0] !== this.#prunedFor && !this.#isPruning) void this.#prune();
  }

  async #attempt(history: LogHistory): Promise<void> {
    const { clock, logger } = this.#parts;
    const startMs = clock.monotonicMs();
    this.#dueBytes = history.appendedBytes + limits.archiveFileBytes;
    try {
      const isCurrent = await this.#confirm(history);
      await this.#archive(history);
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

  /** Writes the applied entries that the archive lacks, or else a file that only extends its coverage. */
  async #archive(history: LogHistory): Promise<void> {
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
      await this.#append(history, entries, entries.at(-1)!.index === appliedIndex ? confirmed.wallMs : 0);
    }
    if (this.#isClosed) return;
    if (this.#position.coveredWallMs < confirmed.wallMs) await this.#append(history, [], confirmed.wallMs);
    if (this.#isSuspect) {
      const loss = await this.#findLoss(history, this.#position);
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
    if (!(await this.#store.append({ header, entries }))) this.#isSuspect = true;
    this.#position = { index, term, coveredWallMs };
    history.archivedIndex = index;
  }

  /** Looks for missing files concurrently with the archiving, because listing a large bucket is slow. */
  async #scan(): Promise<void> {
    const history = this.#history;
    if (history === undefined || this.#position === undefined) return;
    this.#scannedMs = Number.POSITIVE_INFINITY;
    const problem = await this.#findLoss(history, this.#position).catch(String);
    this.#scannedMs = this.#parts.clock.monotonicMs();
    if (problem === undefined) return;
    // The next attempt confirms the problem and reports it.
    this.#isSuspect = true;
    this.#dueMs = 0;
  }

  /** Describes what the destination lacks for a recovery from the newest backup up to `end`, if anything. */
  async #findLoss({ clusterId, group }: LogHistory, end: EntryId): Promise<string | undefined> {
    // The files are listed first, so that any that were pruned meanwhile precede the backup.
    const files = await this.#store.list(clusterId, group);
    await this.#parts.backups.refresh();
    const backup = await this.#newestBackup();
    if (backup?.clusterId !== clusterId) return "its backup is missing";
    let { index } = backup;
    for (const file of files) if (file.previousIndex <= index) index = Math.max(index, file.lastIndex);
    return index < end.index ? `the file with entry ${index + 1} is missing` : undefined;
  }

  /** Finds the end of the archive, or else a backup, from which the log continues. */
  async #findPosition(history: LogHistory): Promise<Position | undefined> {
    if (!this.#hasResumed) {
      const last = await this.#store.resume(history.clusterId, history.group);
      this.#hasResumed = true;
      if (last !== undefined) {
        const end = { index: last.lastIndex, term: last.lastTerm, coveredWallMs: last.coveredWallMs };
        if (history.continuesAfter(end)) return end;
        this.#beginGap(history, notInLog(end));
      }
    }
    if (this.#isInGap) await this.#parts.backups.refresh();
    const backup = await this.#newestBackup();
    if (backup?.clusterId !== history.clusterId || !history.continuesAfter(backup)) return undefined;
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
    // The schedule takes the first backup by itself, but is slow to replace a lost one.
    if (backups.lastMs === 0 && this.#isInGap) backups.request();
    if (backup === undefined || backups.lastMs !== lastMs) return;
    const { ownership } = replica.store.shard;
    const { first, last } = ownershipOf(backup);
    const hasOtherSlots = !isChanging(ownership) && (first !== ownership.first || last !== ownership.last);
    const isTooOld = this.#position === undefined && !history.continuesAfter(backup);
    if (backup.clusterId !== history.clusterId || isTooOld || hasOtherSlots) backups.request();
  }

  async #newestBackup(): Promise<SnapshotMeta | undefined> {
    const { backups, nodeId } = this.#parts;
    return backups.lastMs === 0 ? undefined : this.#store.metaOf(backupName(nodeId, backups.lastMs));
  }

  /** Runs beside the archiving, because deleting the files of a whole day from a bucket takes minutes. */
  async #prune(): Promise<void> {
    const { backups, logger } = this.#parts;
    this.#isPruning = true;
    this.#prunedFor = backups.names?.[0];
    await this.#store
      .prune(() => backups.refresh())
      .catch(({ message }: Error) => {
        if (!this.#isClosed)
          logger.error(
            `cannot prune the log archive in ${this.#directory}: ${message}; retrying when the next backup is deleted`,
          );
      });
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

function notInLog(lastArchived: EntryId): string {
  return `this member no longer has entry ${lastArchived.index + 1}`;
}

/** Reads as many entries of a range as fit into one file. */
async function readForFile(history: LogHistory, from: number, to: number): Promise<Entry[]> {
  const entries: Entry[] = [];
  for (let bytes = 0; from + entries.length <= to; ) {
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

/** Waits for `work`, but for at most `ms`. */
function waitAtMost(clock: Clock, ms: number, work: Promise<unknown>): Promise<void> {
  return new Promise((resolve) => {
    const timer = clock.after(ms, resolve);
    void work.finally(() => {
      timer.cancel();
      resolve();
    });
  });
}
