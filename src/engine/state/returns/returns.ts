import type { ApplyContext } from "../../storage/keys/apply-context.ts";
import { Span } from "../../storage/trees/item.ts";
import type { EngineRules } from "../../version.ts";
import { RowKey } from "../tables/row-key.ts";
import { type Tables, tables } from "../tables/tables.ts";
import { ExpiringRows } from "./expiring-rows.ts";
import { LocalPopRanges, StoredPopRanges } from "./pop-ranges.ts";
import { ReturnedElements } from "./returned-elements.ts";
import { SourceKeys } from "./source-keys.ts";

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
  readonly #stored: StoredPopRanges;
  readonly #local: LocalPopRanges;
  /** The database and key of each ticket. */
  readonly #tickets: ExpiringRows;
  readonly #elementRows: ExpiringRows;

  constructor(parts: ReturnsParts) {
    const { context } = parts;
    this.#parts = parts;
    this.#stored = new StoredPopRanges(parts.tables);
    this.#local = new LocalPopRanges(context);
    this.#tickets = new ExpiringRows(parts.tables, tables.returnTickets, context);
    this.#elementRows = new ExpiringRows(parts.tables, tables.returnedElements, context);
    this.sources = new SourceKeys(this.#stored, context);
    this.localSources = new SourceKeys(this.#local, context);
    this.elements = new ReturnedElements(this.#elementRows);
  }

  /** Records the pop of a command whose reply is held. */
  addHeld(db: number, key: Span, revision: number, deadline: number): void {
    this.sources.add(db, key, revision, deadline, this.#parts.rules.guardedReturns ? undefined : 1);
  }

  // Tickets

  /** Tracks a key as if it had this expiry time and was popped from at revision `ticket`. */
  addTicket(db: number, key: Span, ticket: number, deadline: number): void {
    this.#tickets.set([ticket], value.clear().byte(db).rest(key.bytes, key.from, key.to));
    this.sources.add(db, key, ticket, deadline);
  }

  hasTicket(ticket: number): boolean {
    return this.#tickets.get([ticket]) !== undefined;
  }

  /** The cluster time at which `expire` has work; Infinity if it has none. */
  get earliest(): number {
    return Math.min(this.#tickets.earliest, this.#elementRows.earliest);
  }

  /** Removes up to `limit` expired tickets, and as many records of elements. */
  expire(limit: number): void {
    this.#elementRows.expire(limit);
    this.#tickets.expire(limit, (ticket, row) =>
      this.sources.remove(row[0]!, new Span().set(row, 1, row.length), ticket),
    );
  }

  // Changes of keys

  /** Whether any key is tracked. If not, the next methods need not be called. */
  get isTracking(): boolean {
    return !this.#stored.isEmpty || !this.#local.isEmpty;
  }

  /** Called for each key of DEL or UNLINK, even a missing one. */
  deleted(db: number, key: Span): void {
    this.#stored.set(db, key, []);
    this.#local.set(db, key, []);
  }

  /** Called when a key is overwritten, or removed for another reason than that its last element was removed. */
  discarded(db: number, key: Span): void {
    if (this.#parts.rules.guardedReturns) this.deleted(db, key);
  }

  flushed(db: number): void {
    this.#stored.clearDatabase(db);
    this.#local.clearDatabase(db);
  }

  swapped(first: number, second: number): void {
    if (this.#parts.rules.guardedReturns && first !== second)
      for (const db of [first, second]) this.flushed(db);
  }

  /** See `SourceKeys.changeDeadline`. */
  changeDeadline(db: number, key: Span, change: (deadline: number) => number): void {
    this.sources.changeDeadline(db, key, change);
    this.localSources.changeDeadline(db, key, change);
  }

  // Transactions and snapshots

  commit(): void {
    this.#local.commit();
  }

  undo(): void {
    this.#local.undo();
  }

  /** Rebuilds what is derived from rows, after a snapshot was loaded or a transaction undone. */
  reload(): void {
    this.#stored.reload();
    this.#tickets.reload();
    this.#elementRows.reload();
  }

  /** Forgets the local pops, because a snapshot replaces the entries that may have deleted their keys. */
  clear(): void {
    this.#local.clear();
  }
}

const value: RowKey = new RowKey();
