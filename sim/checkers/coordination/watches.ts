import { inlineBytesMax } from "../../../src/engine/state/history/journal-reader.ts";
import { metadataBytes } from "../../../src/engine/state/history/key-version.ts";
import type { KeyState } from "../../../src/protocol/key-state.ts";
import { type Checker, type Violation, Violations } from "../checker.ts";
import { type ChangeLog, type LoggedChange, showState } from "./change-log.ts";

/** A change as it was delivered to a client. */
export type DeliveredChange = Pick<LoggedChange, "revision" | "key" | "state" | "previous">;

/** Compares the keys and changes that clients receive with the changes in the log. */
export class WatchChecker implements Checker {
  readonly name = "watches";
  readonly log: ChangeLog;
  readonly #violations: Violations = new Violations(this.name);
  /** The first revision whose changes must be available, because history was enabled or compacted there. */
  #firstKnown = Number.POSITIVE_INFINITY;
  /** The large values that were replaced up to this revision are discarded. */
  #valuesCompactedUpTo = 0;

  constructor(log: ChangeLog) {
    this.log = log;
  }

  /** Records that an entry enabled or compacted the history, which now starts at `firstKnown`. */
  begins(firstKnown: number): void {
    this.#firstKnown = this.isKept ? Math.max(this.#firstKnown, firstKnown) : firstKnown;
  }

  get isKept(): boolean {
    return this.#firstKnown !== Number.POSITIVE_INFINITY;
  }

  /** Whether a client may be told that this revision is compacted. */
  mayForget(revision: number): boolean {
    return revision < this.#firstKnown;
  }

  /** Records that an entry discarded the large values that were replaced up to a revision. */
  valuesCompacted(upTo: number): void {
    this.#valuesCompactedUpTo = Math.max(this.#valuesCompactedUpTo, upTo);
  }

  /** Whether a change of a selected key in this revision has a value or a previous value that was discarded. */
  lacksValue(revision: number, isWanted: (key: string) => boolean): boolean {
    const upTo = this.#valuesCompactedUpTo;
    const isReplaced = (key: string): boolean =>
      this.log.between(revision + 1, upTo, (other) => other === key).length > 0;
    return this.log
      .between(revision, Math.min(revision, upTo), isWanted)
      .some(({ key, state, previous }) => isLarge(previous) || (isLarge(state) && isReplaced(key)));
  }

  /** Checks the keys that a client read at a revision. */
  read(
    who: string,
    isWanted: (key: string) => boolean,
    revision: number,
    keys: ReadonlyMap<string, string>,
  ): void {
    const expected = this.log.keysAt(revision, isWanted);
    for (const key of new Set([...expected.keys(), ...keys.keys()])) {
      const state = expected.get(key);
      const value = state?.value.toString("latin1");
      if (value !== keys.get(key))
        this.add(
          `${who} read ${JSON.stringify(keys.get(key))} in ${key} at revision ${revision}, where it held ${showState(state)}`,
        );
    }
  }

  add(text: string): void {
    this.#violations.add(`${text}.`);
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}

/** One watch from the client's point of view, across all members that have served it. */
export class WatchStream {
  /** The next revision whose changes the client must receive. */
  next: number;
  readonly #name: string;
  readonly #checker: WatchChecker;
  readonly #isWanted: (key: string) => boolean;

  constructor(name: string, checker: WatchChecker, isWanted: (key: string) => boolean, next: number) {
    this.#name = name;
    this.#checker = checker;
    this.#isWanted = isWanted;
    this.next = next;
  }

  /** Whether the client has received all changes so far. */
  get isUpToDate(): boolean {
    const { log } = this.#checker;
    return this.next > log.last || log.between(this.next, log.last, this.#isWanted).length === 0;
  }

  /** Checks a batch of delivered changes, which must be complete revisions in order. */
  delivered(changes: readonly DeliveredChange[]): void {
    const last = changes.at(-1)!.revision;
    const isOrdered = changes.every(({ revision }, i) => revision >= (changes[i - 1]?.revision ?? 0));
    if (!isOrdered) this.#add(`received changes in the order ${changes.map(({ revision }) => revision)}`);
    const repeated = changes.find(({ revision }) => revision < this.next);
    if (repeated !== undefined)
      this.#add(`has all changes before revision ${this.next}, but received ${show(repeated)} again`);
    else this.#compare(changes, last);
    this.next = Math.max(this.next, last + 1);
  }

  /** Checks a progress notification, which says that the client has all changes up to this revision. */
  knows(upTo: number): void {
    this.#missing(upTo, `was notified of progress up to revision ${upTo}`);
    this.next = Math.max(this.next, upTo + 1);
  }

  /** Checks the revision `next` from which an ended watch is to be resumed. */
  ended(next: number): void {
    if (next < this.next) this.#add(`must resume from ${next}, but has already reached ${this.next}`);
    this.#missing(next - 1, `must resume from ${next}`);
    this.next = Math.max(this.next, next);
  }

  /**
   * Checks a notice that the changes before `oldest` are compacted. The client must reread the keys before it
   * continues.
   */
  compacted(oldest: number): void {
    const lacksValue = oldest === this.next + 1 && this.#checker.lacksValue(this.next, this.#isWanted);
    if (oldest <= this.next || !(lacksValue || this.#checker.mayForget(oldest - 1)))
      this.#add(
        `waits for revision ${this.next}, but was notified that the history before ${oldest} is compacted`,
      );
    this.next = Math.max(this.next, oldest);
  }

  #compare(changes: readonly DeliveredChange[], last: number): void {
    const expected = this.#checker.log.between(this.next, last, this.#isWanted);
    const delivered = new Map(changes.map((change) => [nameOf(change), change]));
    if (delivered.size < changes.length) this.#add(`received a change of revision ${last} twice`);
    for (const change of expected) {
      const found = delivered.get(nameOf(change));
      if (found === undefined) this.#add(`did not receive ${show(change)}`);
      else if (!isSame(found.state, change.state) || !isSame(found.previous, change.previous))
        this.#add(`received ${show(found)} instead of ${show(change)}`);
      delivered.delete(nameOf(change));
    }
    for (const change of delivered.values()) this.#add(`received ${show(change)}, which never happened`);
  }

  #missing(upTo: number, what: string): void {
    const [missed] = this.#checker.log.between(this.next, upTo, this.#isWanted);
    if (missed !== undefined) this.#add(`${what}, but did not receive ${show(missed)}`);
  }

  #add(text: string): void {
    this.#checker.add(`${this.#name} ${text}`);
  }
}

function isLarge(state: KeyState | undefined): boolean {
  return (
    state !== undefined && metadataBytes + (state.lease?.length ?? 0) + state.value.length > inlineBytesMax
  );
}

function nameOf({ revision, key }: DeliveredChange): string {
  return `${revision} ${key}`;
}

function isSame(a: KeyState | undefined, b: KeyState | undefined): boolean {
  return showState(a) === showState(b) && (a === undefined || a.value.equals(b!.value));
}

function show({ revision, key, state, previous }: DeliveredChange): string {
  return `${key} at revision ${revision}: ${showState(previous)} → ${showState(state)}`;
}
