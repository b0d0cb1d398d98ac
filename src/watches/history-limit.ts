import { Fifo } from "../base/fifo.ts";
import { limits } from "../base/limits.ts";
import type { ChangeReader } from "../engine/state/history/change-reader.ts";

/** Retention limits for the change history. */
export interface HistoryLimits {
  readonly bytesMax: number;
  /** A lower limit for the histories that maxmemory restricts: all but that of a reserved etcd database. */
  readonly countedBytesMax?: number;
  /** Whether current data needs the memory of those histories, so that they cannot keep a recent revision beyond the limit. */
  readonly isShortOfMemory?: boolean;
  /** Maximum age of a change in ms; 0 for no limit. */
  readonly msMax: number;
  /** The number of revisions to keep; 0 for no limit. Recent ones are exempt, so that watches can read a burst. */
  readonly revisionsMax?: number;
  /** Revisions after this one are recent, and may be kept beyond the size limit. See `RecentRevisions`. */
  readonly recentAfter?: number;
}

/**
 * Tracks which revisions were written in the last `limits.largeRevisionKeptMs`. It uses the local clock,
 * because the timestamps of log entries do not advance without writes.
 */
export class RecentRevisions {
  /** The latest revision that is no longer recent. */
  after = 0;
  readonly #samples = new Fifo<{ readonly revision: number; readonly atMs: number }>();
  #latest = 0;

  /** Records the current revision. Call it periodically. */
  sample(revision: number, nowMs: number): void {
    if (revision !== this.#latest) this.#samples.push({ revision, atMs: nowMs });
    this.#latest = revision;
    while (nowMs - (this.#samples.peek()?.atMs ?? nowMs) > limits.largeRevisionKeptMs)
      this.after = this.#samples.shift()!.revision;
  }
}

/**
 * The arguments of one KVORUM FORGET, which compacts a database's history up to `revision`. With revision 0
 * it only frees the memory of changes that are already compacted.
 */
export interface Compaction {
  readonly db: number;
  readonly revision: number;
  /** If set, only large values are discarded, so that a few keys cannot push out the changes of all others. */
  readonly isOfValues?: true;
}

/** Returns the arguments of KVORUM FORGET. */
export function argumentsOf({ revision, isOfValues }: Compaction): string[] {
  return isOfValues ? [String(revision), "values"] : [String(revision)];
}

/**
 * Determines which compactions are needed to keep the databases' change histories within their limits. The
 * caller writes each as a log entry, so that all members retain the same history. Each such entry also frees
 * compacted changes, so that a full store, which accepts no other writes, still reclaims their memory.
 */
export function overdueChanges(
  changes: ChangeReader,
  {
    bytesMax,
    countedBytesMax = bytesMax,
    isShortOfMemory,
    msMax,
    revisionsMax = 0,
    recentAfter = 0,
  }: HistoryLimits,
): Compaction[] {
  if (changes.bytes === 0) return [];
  const old = Math.max(
    msMax === 0 ? 0 : changes.revisionBefore(msMax) - 1,
    revisionsMax === 0 ? 0 : Math.min(changes.revision - revisionsMax - 1, recentAfter),
  );
  const overdue: Compaction[] = [];
  for (const { db, bytes, allowedBytes } of allowancesOf(changes, bytesMax, countedBytesMax)) {
    const first = changes.firstKnown(db);
    // The newest revision to be compacted may by itself exceed the allowance. Keep it while it is recent, so
    // that watches can read it, unless maxmemory limits this history and writes may need the memory.
    const maySpare =
      (countedBytesMax >= bytesMax && !isShortOfMemory) || (db !== 0 && db === changes.etcdDatabase);
    const sparing = (boundary: number): number =>
      maySpare && boundary > recentAfter ? boundary - 1 : boundary;
    const excessBytes = bytes > allowedBytes ? bytes - keptShare * allowedBytes : 0;
    const ofValues = excessBytes > 0 ? changes.revisionOfLargeValues(db, excessBytes) : 0;
    if (ofValues > 0 && sparing(ofValues) >= changes.revisionOfLargeValues(db, 1))
      overdue.push({ db, revision: sparing(ofValues), isOfValues: true });
    const isCut = excessBytes > 0 && ofValues === 0;
    const revision = Math.max(old, isCut ? sparing(changes.revisionOfShare(db, excessBytes / bytes)) : 0);
    // Compacting only a few changes is not worth a log entry.
    if (revision >= first + (isCut ? 0 : fewChanges)) overdue.push({ db, revision });
    else if (changes.revisionOfShare(db, 0) < first) overdue.push({ db, revision: 0 });
  }
  return overdue;
}

/** The size of one database's history, and the size above which it is compacted. */
interface Allowance {
  readonly db: number;
  readonly bytes: number;
  allowedBytes: number;
}

/**
 * Divides the size limit among the databases that have changes. The etcd database has a fixed allowance, so
 * that writes elsewhere cannot shorten its history. The others get equal shares of what it leaves, and the
 * larger ones also get what the smaller ones do not use.
 */
function allowancesOf(changes: ChangeReader, bytesMax: number, countedBytesMax: number): Allowance[] {
  const { etcdDatabase } = changes;
  const totalBytesMax = etcdDatabase === 0 ? countedBytesMax : bytesMax;
  const all: Allowance[] = [];
  for (let db = 0; db < limits.databasesMax; db++) {
    const bytes = changes.bytesOf(db);
    if (bytes > 0) all.push({ db, bytes, allowedBytes: etcdShare * totalBytesMax });
  }
  const others = all.filter(({ db }) => db !== etcdDatabase).sort((a, b) => a.bytes - b.bytes);
  const etcdBytes = Math.min(changes.bytesOf(etcdDatabase), etcdShare * totalBytesMax);
  let left = Math.min(totalShare * totalBytesMax - etcdBytes, totalShare * countedBytesMax);
  for (const [i, other] of others.entries()) {
    other.allowedBytes = left / (others.length - i);
    left -= Math.min(other.bytes, other.allowedBytes);
  }
  return all;
}

/**
 * Fraction of the size limit at which compaction starts. The rest is headroom for the writes that are applied
 * before the compaction's log entry.
 */
const totalShare = 0.9;
/** Fraction of the size limit that the etcd database may use. */
const etcdShare = 0.8;
/** Fraction of an allowance that remains in use after a compaction. */
const keptShare = 0.9;
const fewChanges = 1_000;
