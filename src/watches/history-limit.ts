import { limits } from "../base/limits.ts";
import type { ChangeReader } from "../engine/state/history/change-reader.ts";

/** Retention limits for the change history. */
export interface HistoryLimits {
  readonly bytesMax: number;
  /** Maximum age of a change in ms; 0 for no limit. */
  readonly msMax: number;
}

/**
 * The arguments of one KVORUM FORGET, which compacts a database's history up to `revision`. With revision 0
 * it only frees the memory of changes that are already compacted.
 */
export interface Compaction {
  readonly db: number;
  readonly revision: number;
}

/**
 * Determines which compactions are needed to keep the databases' change histories within their limits. The
 * caller writes each as a log entry, so that all members retain the same history. Each such entry also frees
 * a few thousand compacted changes, so that a full store, which accepts no other writes, still reclaims their
 * memory.
 */
export function overdueChanges(changes: ChangeReader, { bytesMax, msMax }: HistoryLimits): Compaction[] {
  const { bytes } = changes;
  if (bytes === 0) return [];
  const old = msMax === 0 ? 0 : changes.revisionBefore(msMax) - 1;
  // The history size per database is unknown, so each database drops the same fraction of its changes.
  const share = bytes > bytesMax ? 1 - (keptShare * bytesMax) / bytes : 0;
  const overdue: Compaction[] = [];
  for (let db = 0; db < limits.databases; db++) {
    if (changes.countChanges(db) === 0) continue;
    const first = changes.firstKnown(db);
    const revision = Math.max(old, share > 0 ? changes.revisionOfShare(db, share) : 0);
    // Compacting only a few changes is not worth a log entry.
    if (share > 0 || revision >= first + fewChanges) overdue.push({ db, revision });
    else if (changes.revisionOfShare(db, 0) < first) overdue.push({ db, revision: 0 });
  }
  return overdue;
}

/** Fraction of the size limit that remains in use after a compaction. */
const keptShare = 0.75;
const fewChanges = 1_000;
