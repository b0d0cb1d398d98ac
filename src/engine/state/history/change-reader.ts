import { limits } from "../../../base/limits.ts";
import type { KeyState } from "../../../protocol/key-state.ts";
import { Span } from "../../storage/trees/item.ts";
import { rulesAt } from "../../version.ts";
import type { State } from "../state.ts";
import { isValueCompacted, KeyVersion, stateOf } from "./key-version.ts";

export type { KeyState };

/** The change of one key in one revision. A key has at most one change per revision. */
export interface KeyChange {
  readonly revision: number;
  readonly key: Buffer;
  /** The key after the change; undefined if it was deleted or has expired. */
  readonly state: KeyState | undefined;
  /** The key before the change; undefined if it did not exist. */
  readonly previous: KeyState | undefined;
  /** Whether the history lacks the large value of `state`. The change must then not be delivered. */
  readonly isValueOmitted: boolean;
  /**
   * Whether the large value of `previous` has been compacted. False for a value over
   * `limits.historyValueBytesMax` that was not saved, which reads as empty.
   */
  readonly isPreviousOmitted: boolean;
  /** The bytes of both values that take no memory in the store: the gaps of a sparse string, or what formatting adds. */
  readonly gapBytes?: number;
}

/** The result of `ChangeReader.read`. */
interface ChangesRead {
  readonly changes: KeyChange[];
  readonly next: number;
  readonly passed: number;
  /** The number of changes of revision `next` that have been read, if `changes` are only a part of it. */
  readonly offset?: number;
}

/** Reads key changes from the MVCC history, for etcd-style watches. */
export class ChangeReader {
  readonly #state: State;

  constructor(state: State) {
    this.#state = state;
  }

  /** The current revision. */
  get revision(): number {
    return this.#state.revision;
  }

  /** The database that holds the keys of etcd clients. */
  get etcdDatabase(): number {
    return this.#state.etcdDatabase;
  }

  /** The limit on the total `gapBytes` of one revision for a watch, which has to hold all its changes in memory. */
  get gapBytesMax(): number {
    return this.#state.limits.multipliedBytesMax;
  }

  /** The first revision whose changes can be read; 0 if the database has no history. */
  firstKnown(db: number): number {
    const { history } = this.#state;
    return history.isKept(db) ? history.firstKnown(db) : 0;
  }

  /** Bytes of memory that the histories of all databases take. */
  get bytes(): number {
    return this.#state.history.bytes;
  }

  /** Bytes of memory that the history of one database takes. */
  bytesOf(db: number): number {
    return this.#state.history.bytesOf(db);
  }

  /** The revision that was the latest `ageMs` ago in cluster time; 0 if it is not known. */
  revisionBefore(ageMs: number): number {
    return this.#state.writeTimes.revisionAt(this.#state.now - ageMs);
  }

  /**
   * The revision up to which large values must be compacted to free `bytes`. Returns 0 unless such values make
   * up most of the database's history, and the cluster's engine version supports compacting them separately.
   */
  revisionOfLargeValues(db: number, bytes: number): number {
    const { history, version: engineVersion } = this.#state;
    const { journal } = history.of(db);
    const mayCompact = rulesAt(engineVersion).historyJournal && 2 * journal.largeBytes > history.bytesOf(db);
    return mayCompact ? journal.revisionOfLargeBytes(bytes) : 0;
  }

  /** The revision at the quantile `share` (0 to 1) of the bytes in a database's history. */
  revisionOfShare(db: number, share: number): number {
    return this.#state.history.revisionOfShare(db, share);
  }

  /**
   * Sets the callback for key changes in databases with a history. It may be called while a write is still
   * running, before all changes of its revision are recorded.
   */
  onChange(wake: () => void): void {
    this.#state.history.wake = wake;
  }

  /** Sets a callback that is called, during a write, whenever the histories have grown by some kilobytes. */
  onGrowth(callback: () => void): void {
    this.#state.history.onGrowth = callback;
  }

  /**
   * Reads the changes of the keys that `isWanted` accepts, starting at revision `from`. Stops between
   * revisions, after the work of `maxChanges` changes or once the values exceed `bytesPerRead`. `next` is the
   * revision to continue from, and `passed` the work done, in changes.
   *
   * With `offset`, a large revision is read in parts. If the result has an `offset`, `changes` belong to
   * revision `next`, and the next call passes both numbers to continue.
   */
  read(
    db: number,
    from: number,
    maxChanges: number,
    isWanted: (key: Span) => boolean,
    offset?: number,
  ): ChangesRead {
    const changes: KeyChange[] = [];
    let passed = 0;
    let bytes = 0;
    const { journal } = this.#state.history.of(db);
    const start = journal.seek(from);
    let last = from;
    for (let position = start + (offset ?? 0); position < journal.tail; position++) {
      const entry = journal.at(position);
      const { revision } = entry;
      // A long write may have recorded a part of the next revision.
      if (revision > this.revision) break;
      if (revision !== last && (passed >= maxChanges || bytes > bytesPerRead))
        return { changes, next: revision, passed };
      if (offset !== undefined && offset > 0 && revision !== from) return { changes, next: revision, passed };
      if (
        offset !== undefined &&
        (passed >= maxChanges + limits.changesPerPart || bytes > 2 * bytesPerRead)
      ) {
        if (journal.at(start).revision === revision)
          return { changes, next: revision, passed, offset: position - start };
        // Return the complete revisions. The large one is then read from its start.
        return { changes: changes.filter((change) => change.revision < revision), next: revision, passed };
      }
      last = revision;
      const isMatch = isWanted(entry.key);
      passed += isMatch ? 1 : unwantedShare;
      if (!isMatch) continue;
      const change = this.#changeOf(db, position, entry.key.copy());
      bytes += (change.state?.value.length ?? 0) + (change.previous?.value.length ?? 0);
      changes.push(change);
    }
    return { changes, next: this.revision + 1, passed };
  }

  #changeOf(db: number, position: number, key: Buffer): KeyChange {
    const changes = this.#state.history.of(db);
    const keyspace = this.#state.keyspaces[db]!;
    const { revision, previous: replaced } = changes.journal.at(position);
    const isPreviousOmitted = isValueCompacted(replaced);
    changes.readChange(keyspace, position, keySpan.set(key, 0, key.length), before, after);
    const gapBytes = gapBytesOf(before) + gapBytesOf(after);
    const previous = stateOf(before);
    const state = stateOf(after);
    const isValueOmitted = state !== undefined && after.isValueOmitted;
    return { revision, key, state, previous, isValueOmitted, isPreviousOmitted, gapBytes };
  }
}

function gapBytesOf({ exists, value }: KeyVersion): number {
  return exists ? value.gapBytes : 0;
}

/** Soft limit on the value bytes that one `read` returns, since clients receive them in one reply. */
const bytesPerRead = 4_194_304;
/** The work of skipping a change, relative to reading it. */
const unwantedShare = 1 / 16;
const keySpan: Span = new Span();
const before: KeyVersion = new KeyVersion();
const after: KeyVersion = new KeyVersion();
