import type { ApplyContext } from "../../storage/keys/apply-context.ts";
import type { Span } from "../../storage/trees/item.ts";
import type { EngineRules } from "../../version.ts";
import { RowKey } from "../tables/row-key.ts";
import { type Tables, tables } from "../tables/tables.ts";
import { ExpiringRows } from "./expiring-rows.ts";
import { databaseOf, type Place, placeOf } from "./place.ts";
import { ReturnedElements } from "./returned-elements.ts";
import { type Route, SourceKeys, type Target } from "./source-keys.ts";
import { SourceRecords } from "./source-records.ts";
import { readSources, saveSource } from "./source-rows.ts";

/** The parts of the state that `Returns` needs. */
interface ReturnsParts {
  readonly tables: Tables;
  readonly context: ApplyContext;
  readonly rules: EngineRules;
}

/** Decides whether, where and with which TTL the elements of blocking pops are put back. See README.md. */
export class Returns {
  /** The pops of held replies, by revision, and those of tickets. */
  readonly sources: SourceKeys;
  /** Local: the pops for this member's clients that disconnected before they could get their replies. */
  readonly localSources: SourceKeys;
  readonly elements: ReturnedElements;
  readonly #parts: ReturnsParts;
  readonly #both: readonly SourceKeys[];
  /** The database and key of each ticket. */
  readonly #tickets: ExpiringRows;
  readonly #elementRows: ExpiringRows;

  constructor(parts: ReturnsParts) {
    const { context } = parts;
    const stored = new SourceRecords(context, (origin, record) => saveSource(parts.tables, origin, record));
    this.#parts = parts;
    this.#tickets = new ExpiringRows(parts.tables, tables.returnTickets, context);
    this.#elementRows = new ExpiringRows(parts.tables, tables.returnedElements, context);
    this.sources = new SourceKeys(stored, context);
    this.localSources = new SourceKeys(new SourceRecords(context), context);
    this.#both = [this.sources, this.localSources];
    this.elements = new ReturnedElements(this.#elementRows);
  }

  /** Records the pop of a command whose reply is held. */
  addHeld(origin: Place, revision: number, deadline: number): void {
    this.sources.add(revision, { place: origin, deadline }, this.#parts.rules.guardedReturns ? undefined : 1);
  }

  /** Where the elements of a held reply or a ticket are put back. Returns undefined if they are dropped. */
  targetOf(origin: Place, pop: number): Target | undefined {
    const target = this.sources.targetOf(origin, pop);
    return target && { ...target, ...this.sources.destinationOf(target, this.#parts.rules.firstNameReturns) };
  }

  /** The number of held replies and tickets whose elements would be put back into a key. */
  countAt(key: Place): number {
    return this.sources.countAt(key, this.#parts.rules.firstNameReturns);
  }

  // Tickets

  /** Tracks a key as if it was popped from at revision `ticket`. */
  addTicket(ticket: number, route: Route): void {
    const place = Buffer.from(route.place, "latin1");
    this.#tickets.set([ticket], value.clear().rest(place, 0, place.length));
    this.sources.add(ticket, route);
  }

  hasTicket(ticket: number): boolean {
    return this.#tickets.get([ticket]) !== undefined;
  }

  /** Ends an existing ticket before it expires. */
  removeTicket(ticket: number): void {
    this.sources.remove(this.#tickets.get([ticket])!.copy().toString("latin1"), ticket);
    this.#tickets.delete([ticket]);
  }

  /** The cluster time at which `expire` has work; Infinity if it has none. */
  get earliest(): number {
    return Math.min(this.#tickets.earliest, this.#elementRows.earliest);
  }

  /** Removes up to `limit` expired tickets, and as many records of elements. */
  expire(limit: number): void {
    this.#elementRows.expire(limit);
    this.#tickets.expire(limit, (ticket, row) => this.sources.remove(row.toString("latin1"), ticket));
  }

  // Changes of keys

  /** Whether any key is tracked. If not, the next methods need not be called. */
  get isTracking(): boolean {
    return !this.sources.records.isEmpty || !this.localSources.records.isEmpty;
  }

  /** Called for each key of DEL or UNLINK, even a missing one. */
  deleted(db: number, key: Span): void {
    const name = placeOf(db, key);
    for (const sources of this.#both) sources.delete((place) => place === name, name);
  }

  /**
   * Called when a key is overwritten, cleared or removed with its elements. RENAME passes its `source`, because a key that
   * gets its first name back does not delete that name.
   */
  discarded(db: number, key: Span, source?: Place): void {
    if (!this.#parts.rules.guardedReturns) return;
    const name = placeOf(db, key);
    for (const sources of this.#both) sources.delete((place) => place === name, name, source);
  }

  /** Called when an expired collection is removed. From `introducedIn.fallbackReturns`, only a pop's own expiry time counts. */
  expired(db: number, key: Span): void {
    if (!this.#parts.rules.fallbackReturns) this.discarded(db, key);
  }

  /** Called by RENAME and MOVE, after they have written the destination and before they remove the source. */
  moved(from: Place, to: Place): void {
    const { guardedReturns, fallbackReturns } = this.#parts.rules;
    if (guardedReturns) for (const sources of this.#both) sources.move(from, to, fallbackReturns);
  }

  flushed(db: number): void {
    for (const sources of this.#both) sources.delete((place) => databaseOf(place) === db);
  }

  swapped(first: number, second: number): void {
    const swap = (db: number): number => (db === first ? second : db === second ? first : db);
    if (this.#parts.rules.guardedReturns) for (const sources of this.#both) sources.swap(swap);
  }

  /** Called by LREM and ZREM, even for a missing key. `most` is as in `Removal`, and `isFound` means that the key had the element. */
  removed(key: Place, element: string, most: number, isFound: boolean): void {
    const { rules, context } = this.#parts;
    if (!rules.guardedReturns) return;
    for (const sources of this.#both)
      sources.addRemoval(key, { element, most, revision: context.revision }, isFound ? 0.5 : 1);
  }

  /** Whether elements may be put back into a key. */
  tracks(key: Place): boolean {
    return this.#both.some(({ records }) => records.origins(key).length > 0);
  }

  /** See `SourceKeys.changeDeadline`. */
  changeDeadline(db: number, key: Span, change: (deadline: number) => number): void {
    for (const sources of this.#both) sources.changeDeadline(placeOf(db, key), change);
  }

  // Transactions and snapshots

  commit(): void {
    for (const { records } of this.#both) records.commit();
  }

  undo(): void {
    for (const { records } of this.#both) records.undo();
  }

  /** Rebuilds what is derived from rows, after a snapshot was loaded or a transaction undone. */
  reload(): void {
    this.sources.records.load(readSources(this.#parts.tables));
    this.#tickets.reload();
    this.#elementRows.reload();
  }

  /** Forgets the local pops, because a snapshot replaces the entries that may have deleted their keys. */
  clear(): void {
    this.localSources.records.load([]);
  }
}

const value: RowKey = new RowKey();
