import { limits } from "../base/limits.ts";
import type { ChangeReader } from "../engine/state/history/change-reader.ts";

/** How much of the past is kept, at most. */
export interface HistoryBounds {
  readonly bytesMax: number;
  /** 0: any age. */
  readonly msMax: number;
}

/** The words of one KVORUM FORGET: the changes of a database up to a revision. With 0 the command only frees memory. */
export interface Forgetting {
  readonly db: number;
  readonly revision: number;
}

/**
 * Finds out what has to be forgotten so that histories stay within their bounds. The caller writes that to the log, so that all
 * members keep the same. Each such entry also frees a few thousand forgotten changes, so a full store, which takes no other write,
 * gets their memory back.
 */
export function overdueChanges(changes: ChangeReader, { bytesMax, msMax }: HistoryBounds): Forgetting[] {
  const { bytes } = changes;
  if (bytes === 0) return [];
  const old = msMax === 0 ? 0 : changes.revisionBefore(msMax) - 1;
  // It is not known which database has the long values, so each gives up the same share of its changes.
  const share = bytes > bytesMax ? 1 - (keptShare * bytesMax) / bytes : 0;
  const overdue: Forgetting[] = [];
  for (let db = 0; db < limits.databases; db++) {
    if (changes.countChanges(db) === 0) continue;
    const first = changes.firstKnown(db);
    const revision = Math.max(old, share > 0 ? changes.revisionOfShare(db, share) : 0);
    // Forgetting a few changes is not worth an entry.
    if (share > 0 || revision >= first + fewChanges) overdue.push({ db, revision });
    else if (changes.revisionOfShare(db, 0) < first) overdue.push({ db, revision: 0 });
  }
  return overdue;
}

/** The part of its bound that a history has after it was shortened. */
const keptShare = 0.75;
const fewChanges = 1_000;
