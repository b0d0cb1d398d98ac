import { limits } from "../../base/limits.ts";
import type { Engine } from "../../engine/engine.ts";
import type { DataDirectory } from "../../log/directory/data-directory.ts";
import type { SkippedCommand } from "../../log/directory/skipped-commands.ts";
import { reserveFor } from "../../log/retention/budget.ts";
import type { Wal } from "../../log/wal/wal.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Entry, EntryId, LogIndex } from "../../raft/types.ts";

export interface LogHistoryParts {
  readonly engine: Engine;
  readonly member: { readonly appliedIndex: LogIndex; readonly timeMs: number };
  readonly directory: DataDirectory;
  readonly log: Wal;
  readonly clock: Clock;
  readonly isArchived: boolean;
}

/** The longest interval at which the age of the retained files and the free disk space are checked. */
const pruneMs = 1000;

/** The applied part of a member's log. Prunes the retained files, and provides the entries for the archive. */
export class LogHistory {
  /** The archive still needs the entries after this index. Compaction keeps them within a byte limit. */
  archivedIndex: LogIndex;
  readonly clusterId: string;
  readonly group: number;
  readonly skipped: readonly SkippedCommand[];
  readonly #parts: LogHistoryParts;
  #isPruning = false;
  #prunedMs = Number.NEGATIVE_INFINITY;
  /** Identifies the log and the snapshots at the last pruning. */
  #prunedState = "";

  constructor(parts: LogHistoryParts) {
    const { identity, skipped } = parts.directory;
    this.#parts = parts;
    this.archivedIndex = parts.isArchived ? 0 : Number.POSITIVE_INFINITY;
    this.clusterId = identity.clusterId;
    this.group = identity.group ?? 0;
    this.skipped = skipped;
  }

  get appliedIndex(): LogIndex {
    return this.#parts.member.appliedIndex;
  }

  /** The payload bytes that were appended since the node started. */
  get appendedBytes(): number {
    return this.#parts.log.appendedBytes;
  }

  /** The cluster's wall time, to which the times of entries refer. One member's wrong clock does not affect it. */
  get wallMs(): number {
    return Math.floor(this.#parts.member.timeMs + this.#parts.engine.wallAheadMs);
  }

  /** Whether this member has applied the given entry, and still has all later ones. */
  continuesAfter({ index, term }: EntryId): boolean {
    const { log } = this.#parts;
    return index + 1 >= log.firstIndex && index <= this.appliedIndex && (log.termOf(index) ?? term) === term;
  }

  /** Reads some entries of an applied range. Resolves with none if `from` is no longer in the log. */
  async read(from: LogIndex, to: LogIndex): Promise<Entry[]> {
    return (await this.#parts.log.read(from, limits.logReadBytes)).filter(({ index }) => index <= to);
  }

  /** Returns the index up to which the log can be compacted, if startup needs only the entries after `index`. */
  async compactableIndex(index: LogIndex): Promise<LogIndex> {
    if (this.archivedIndex >= index) return index;
    const { log, engine, directory } = this.#parts;
    const availableBytes = await directory.retention.availableBytes().catch(() => 0);
    const heldBytes = log.bytesFreedBy(index) - log.bytesFreedBy(this.archivedIndex);
    const fits =
      heldBytes <= Math.max(limits.archiveBacklogBytes, 2 * engine.residentBytes) &&
      availableBytes >= reserveFor(engine.residentBytes);
    return fits ? Math.min(index, this.archivedIndex) : index;
  }

  /** Called periodically. Causes no disk access in an idle member without retained files. */
  tick(): void {
    if (this.#isPruning) return;
    const { log, clock, directory } = this.#parts;
    const { retention, snapshots } = directory;
    const state = `${log.firstIndex} ${snapshots.newest()?.index} ${snapshots.intact.length} ${retention.oldest === undefined && log.stableIndex}`;
    // Other programs on the disk cannot delete these files when they need the space.
    const intervalMs = Math.min(pruneMs, (1000 * retention.freeBytes) / limits.retentionFillBytesPerSecond);
    const isDue = retention.needsPruning && clock.monotonicMs() >= this.#prunedMs + intervalMs;
    if (state === this.#prunedState && !isDue) return;
    this.#prunedState = state;
    this.#prunedMs = clock.monotonicMs();
    void this.prune();
  }

  async prune(): Promise<void> {
    const { log, engine, directory } = this.#parts;
    this.#isPruning = true;
    await directory.retention.prune({
      log: log.start,
      snapshots: directory.snapshots.intact,
      nowMs: this.wallMs,
      dataBytes: engine.residentBytes,
    });
    this.#isPruning = false;
  }
}
