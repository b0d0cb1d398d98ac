import { compareRanges } from "../../../base/words.ts";
import { applyDelta, DeltaChain } from "../../../json/delta.ts";
import { type Spend, stepsPerDelta, stepsPerEarlierVersion, stepsPerLookup } from "../../costs.ts";
import type { ApplyContext } from "../../storage/keys/apply-context.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import type { Arena } from "../../storage/memory/arena.ts";
import type { PagePool } from "../../storage/memory/pages.ts";
import { kinds } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import { EditedVersions } from "./edited-versions.ts";
import { ChangeJournal } from "./journal.ts";
import { KeyVersion } from "./key-version.ts";
import { Removals } from "./removals.ts";
import { areEqual, RevisionIndex } from "./revision-index.ts";
import { skipped } from "./skipped-rows.ts";

/**
 * The recorded changes of one database. Each change appends the version that it replaced to a journal. That
 * version's modified revision leads to the change before it, so the versions of a key form a chain:
 *
 *     journal    5: a created      7: a was "x", modified at 5      9: a was "y", modified at 7
 *                     ▲──────────────────────────────────────┘ ▲──────────────────────────────┘ ▲
 *     record                                                              a is "z", modified at 9
 *
 * A read of the past follows the chain from the key's record, or from its removal. Overwriting a key therefore
 * updates no index. A key has at most one entry per revision.
 *
 * The entry of an edited document holds a delta from the next version. Its value is restored from the first later
 * version that is whole, which may be the record.
 */
export class DatabaseHistory {
  readonly journal: ChangeJournal;
  readonly removals: Removals;
  readonly edited: EditedVersions;
  readonly #index: RevisionIndex;
  readonly #context: ApplyContext;
  /** The revision of the latest removal. */
  #removalRevision = 0;
  /** The journal's tail at the start of the running transaction; Infinity while that has recorded nothing. */
  #tailBefore = Number.POSITIVE_INFINITY;
  /** The positions of earlier entries whose removal flag the running transaction has toggled. */
  readonly #toggled: number[] = [];

  constructor(pages: PagePool, context: ApplyContext) {
    this.journal = new ChangeJournal(pages);
    this.removals = new Removals(pages, context);
    this.edited = new EditedVersions(this.journal);
    this.#index = new RevisionIndex(this.journal);
    this.#context = context;
  }

  /** The memory in use, in bytes. */
  get bytes(): number {
    return this.journal.bytes + this.removals.usedBytes + this.#index.bytes;
  }

  get residentBytes(): number {
    return this.journal.residentBytes + this.removals.residentBytes + this.#index.bytes;
  }

  /** Appends a change. Returns the `previousBytes` bytes to which the caller must write the replaced version. */
  append(revision: number, isRemoval: boolean, key: Span, previousBytes: number): Span {
    this.#beforeChange();
    if (isRemoval) this.#addRemoval(key, revision, this.journal.tail);
    return this.journal.append(revision, isRemoval, key, previousBytes);
  }

  /** Appends the overwrite of a record that holds a short string and has no lease. */
  appendOverwrite(revision: number, arena: Arena, handle: number): void {
    this.#beforeChange();
    this.journal.appendOverwrite(revision, arena, handle);
  }

  /** Records the creation of a key. If the same revision has removed the key, the two count as one change. */
  create(revision: number, key: Span): void {
    const removal = this.#removalRevision === revision ? this.removals.firstAfter(key, revision - 1) : -1;
    if (removal < 0) {
      this.append(revision, false, key, 0);
      return;
    }
    this.#setRemoval(removal, false);
    this.removals.delete(key, revision);
  }

  /** Returns the position of the change that a revision has made to a key, or -1. */
  find(keyspace: Keyspace, revision: number, key: Span): number {
    return this.#index.find(keyspace, revision, key);
  }

  /** Turns the change that the running revision has made to a key into a removal. */
  removeChanged(keyspace: Keyspace, revision: number, key: Span): void {
    const position = this.#index.find(keyspace, revision, key);
    if (position < 0 || this.journal.at(position).isRemoval) return;
    this.#setRemoval(position, true);
    this.#addRemoval(key, revision, position);
  }

  /**
   * Replaces `version`, the current state of a key, with its state after all changes of `revision`. With `keysOnly`, its
   * value must not be used. `spend` is charged for finding the version; the result is the steps of restoring its value.
   */
  rewind(
    keyspace: Keyspace,
    key: Span,
    revision: number,
    version: KeyVersion,
    spend: Spend,
    keysOnly: boolean = false,
  ): number {
    const position = this.#rewind(keyspace, key, revision, version, spend);
    if (keysOnly || !(version.isDelta || version.isValueOmitted)) return 0;
    if (position < 0) version.omitValue();
    const steps = position < 0 ? 0 : this.#readPrevious(keyspace, position, key, version);
    skipped.rows += Math.floor(steps / stepsPerLookup);
    return steps;
  }

  /** Reads the version that the change at `position` replaced, and the one that it gave its key. */
  readChange(
    keyspace: Keyspace,
    position: number,
    key: Span,
    previous: KeyVersion,
    result: KeyVersion,
  ): void {
    const next = this.#findNext(keyspace, position, key, result);
    if (next >= 0) this.#readPrevious(keyspace, next, key, result);
    if (this.edited.read(position, previous).isDelta) restore(previous, previous.value.stored, result);
  }

  /** Reads the version that the change at `position` replaced. Returns the steps that it took to restore its value. */
  #readPrevious(keyspace: Keyspace, position: number, key: Span, into: KeyVersion): number {
    if (!this.edited.read(position, into).isDelta) return 0;
    const deltas = new DeltaChain();
    const later = new KeyVersion();
    let steps = 0;
    for (let at = position, version = into; version.isDelta; version = later) {
      steps += stepsPerDelta + 2 * version.value.storedLength;
      deltas.push(version.value.stored);
      at = this.#findNext(keyspace, at, key, later);
      if (at >= 0) this.edited.read(at, later);
    }
    restore(into, deltas.backward(), later);
    return steps + later.value.storedLength;
  }

  /** Like `rewind` with `keysOnly`. Returns the position of the entry that holds the version, or -1 if none does. */
  #rewind(keyspace: Keyspace, key: Span, revision: number, version: KeyVersion, spend: Spend): number {
    if (version.exists && version.modified <= revision) return -1;
    const { journal } = this;
    let position = this.removals.firstAfter(key, revision);
    if (position >= 0) version.read(journal.at(position).previous);
    // A frequently written key has a long chain, but is soon found by scanning forward from the revision. The
    // two searches take turns.
    let scanned = -1;
    while (version.exists && version.modified > revision) {
      spend(stepsPerEarlierVersion);
      skipped.rows += stepsPerEarlierVersion / stepsPerLookup;
      position = this.#index.find(keyspace, version.modified, key);
      if (position < 0) break;
      version.read(journal.at(position).previous);
      if (!version.exists || version.modified <= revision) break;
      if (scanned < 0) scanned = journal.seek(revision + 1);
      for (const end = Math.min(position, scanned + scannedPerVersion); scanned < end; scanned++) {
        const entry = journal.at(scanned);
        if (!areEqual(entry.key, key)) continue;
        version.read(entry.previous);
        return scanned;
      }
    }
    return position;
  }

  /**
   * Returns the position of the entry that holds the result of the change at `position`. If there is none, it reads the
   * result into `into` and returns -1. It links the entries that it passes, so a watch that catches up on a frequently
   * written key follows the chain only once.
   */
  #findNext(keyspace: Keyspace, position: number, key: Span, into: KeyVersion): number {
    const { journal } = this;
    const { revision, isRemoval } = journal.at(position);
    let next = isRemoval ? -1 : journal.nextOf(position);
    if (next >= 0) return next;
    into.readRecord(keyspace, isRemoval ? 0 : keyspace.locate(key.bytes, key.from, key.to));
    if (isRemoval || (into.exists && into.modified <= revision)) return -1;
    next = this.removals.firstAfter(key, revision);
    if (next >= 0) into.read(journal.at(next).previous);
    while (into.exists && into.modified > revision) {
      const earlier = this.#index.find(keyspace, into.modified, key);
      if (earlier < 0) return next;
      if (next >= 0 && next < this.#tailBefore) journal.link(earlier, next);
      next = earlier;
      into.read(journal.at(next).previous);
    }
    if (next >= 0 && next < this.#tailBefore) journal.link(position, next);
    if (into.exists && into.kind === kinds.json) this.#linkEarlier(keyspace, position, key);
    return next;
  }

  /**
   * Links the changes of a key before `position`. Links are local, so finding them is not charged, and reads of ever
   * earlier versions must not each follow the whole chain.
   */
  #linkEarlier(keyspace: Keyspace, position: number, key: Span): void {
    const { journal } = this;
    for (let next = position; ;) {
      linked.read(journal.at(next).previous);
      const earlier = linked.exists ? this.#index.find(keyspace, linked.modified, key) : -1;
      if (earlier < 0 || journal.nextOf(earlier) >= 0) return;
      if (next < this.#tailBefore) journal.link(earlier, next);
      next = earlier;
    }
  }

  /** By how many keys the `count` changes from the position `start` on have grown the range [from, to). */
  growth(start: number, count: number, from: Buffer, to: Buffer | undefined): number {
    const { journal } = this;
    skipped.rows += Math.floor(count / scannedPerVersion);
    const first = new Span().set(from, 0, from.length);
    const end = to === undefined ? undefined : new Span().set(to, 0, to.length);
    let growth = 0;
    for (let position = start; position < start + count; position++) {
      const { key, previous, isRemoval } = journal.at(position);
      const difference = (isRemoval ? 0 : 1) - (previous.length > 0 ? 1 : 0);
      if (difference !== 0 && !isBefore(key, first) && (end === undefined || isBefore(key, end)))
        growth += difference;
    }
    return growth;
  }

  /**
   * Frees the changes before a revision. `limit` bounds the work: freeing a removal counts as 1, and any
   * other change as a fraction of that. Returns whether it freed them all. Must not be called in a
   * transaction.
   */
  dropBefore(revision: number, limit: number): boolean {
    const { journal, removals } = this;
    const end = journal.seek(revision);
    if (end === journal.tail) this.clear();
    for (let left = limit; journal.head < end && left > 0; left -= 1 / scannedPerVersion) {
      if (journal.dropPlainPage(end)) continue;
      const entry = journal.at(journal.head);
      if (entry.isRemoval) {
        removals.delete(entry.key, entry.revision);
        left--;
      }
      journal.dropFirst();
    }
    if (journal.head < end) return false;
    this.#index.prune();
    return true;
  }

  clear(): void {
    this.journal.clear();
    this.edited.clear();
    this.removals.clear();
    this.#index.prune();
  }

  commit(): void {
    this.edited.commit();
    this.removals.commit();
    this.#endTransaction();
  }

  undo(): void {
    const { journal } = this;
    if (this.#tailBefore === Number.POSITIVE_INFINITY) return;
    while (journal.tail > this.#tailBefore) journal.dropLast();
    for (const position of this.#toggled) journal.setRemoval(position, !journal.at(position).isRemoval);
    this.edited.clear();
    this.removals.undo();
    this.#index.prune();
    this.#endTransaction();
  }

  #endTransaction(): void {
    this.#tailBefore = Number.POSITIVE_INFINITY;
    if (this.#toggled.length > 0) this.#toggled.length = 0;
  }

  #beforeChange(): void {
    if (this.#context.isUndoable) this.#tailBefore = Math.min(this.#tailBefore, this.journal.tail);
  }

  #addRemoval(key: Span, revision: number, position: number): void {
    this.removals.add(key, revision, position);
    this.#removalRevision = revision;
  }

  #setRemoval(position: number, isRemoval: boolean): void {
    this.#beforeChange();
    if (this.#context.isUndoable && position < this.#tailBefore) this.#toggled.push(position);
    this.journal.setRemoval(position, isRemoval);
  }
}

/** Sets the value of a version from a later one, to which `delta` applies. */
function restore(version: KeyVersion, delta: Buffer, later: KeyVersion): void {
  if (later.isValueOmitted) version.omitValue();
  else version.setValue(applyDelta(delta, later.value.stored));
}

function isBefore(a: Span, b: Span): boolean {
  return compareRanges(a.view, a.from, a.to, b.view, b.from, b.to) < 0;
}

/** The number of consecutive entries that can be read in the time that one lookup in the history takes. */
export const scannedPerVersion = 8;
const linked: KeyVersion = new KeyVersion();
