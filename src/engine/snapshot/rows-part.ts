import type { JournalReader } from "../state/history/journal-reader.ts";
import type { State } from "../state/state.ts";
import { Rows, Tables, tables } from "../state/tables/tables.ts";
import { Span } from "../storage/trees/item.ts";
import type { Pack } from "../storage/trees/pack.ts";
import type { ChunkQueue } from "./chunk-queue.ts";
import { addHistoryRows } from "./history-rows.ts";
import { journalChunks } from "./journal-chunk.ts";

/** The part of a snapshot (`SnapshotImage`) that comes from the system tables and the history. */
export class RowsPart {
  readonly #state: State;
  readonly #chunks: ChunkQueue;
  /** The changes that are not compacted, by database. */
  readonly #journals = new Map<number, JournalReader>();
  /**
   * The history converted to table rows, for snapshot formats before `introducedIn.historyJournal`. These
   * rows precede those of all other tables.
   */
  #historyRows: Tables | undefined;
  /** Does the remaining work, and yields the cost of each step; undefined after the end. */
  #steps: Iterator<number, void> | undefined;

  constructor(state: State, chunks: ChunkQueue) {
    const { history } = state;
    this.#state = state;
    this.#chunks = chunks;
    for (let db = 0; db < state.keyspaces.length; db++)
      if (history.isKept(db))
        this.#journals.set(db, history.of(db).journal.beginImage(history.firstKnown(db)));
    state.waiters.flush();
    const rows = new Rows(state.tables);
    const leaf = rows.firstLeaf();
    state.tables.beginImage();
    const hasJournal = state.rules.historyJournal || this.#journals.size === 0;
    this.#steps = hasJournal ? this.#addWithJournals(rows, leaf) : this.#addAsRows(rows);
  }

  /** Saves about `costMax` KiB. Returns false if more is left. */
  advance(costMax: number): boolean {
    for (let cost = 0; this.#steps !== undefined;) {
      if (cost >= costMax && cost > 0) return false;
      const step = this.#steps.next();
      if (step.done) this.end();
      else cost += step.value;
    }
    return true;
  }

  end(): void {
    if (this.#steps === undefined) return;
    this.#steps = undefined;
    this.#state.tables.endImage();
    for (const db of this.#journals.keys()) this.#state.history.of(db).journal.endImage();
    this.#journals.clear();
    this.#historyRows?.clear();
  }

  *#addWithJournals(rows: Rows, leaf: Pack | undefined): Generator<number, void> {
    yield* this.#addLeaves(rows, leaf);
    for (const [db, journal] of this.#journals)
      for (const chunk of journalChunks(db, journal)) {
        this.#chunks.addWhole([chunk]);
        yield chunk.length >>> 10;
      }
  }

  /** Adds the rows in table order: `kept`, the converted journals, and then the other tables. */
  *#addAsRows(rows: Rows): Generator<number, void> {
    const { pages, context } = this.#state;
    const converted = new Tables(pages, { ...context, isUndoable: false });
    this.#historyRows = converted;
    for (; rows.isAt(tables.kept); rows.next())
      converted.add(tables.kept, rows.readKey(new Span()), rows.readValue(new Span()));
    for (const [db, journal] of this.#journals)
      for (const _ of addHistoryRows(converted, db, journal)) yield 2;
    const first = new Rows(converted);
    yield* this.#addLeaves(first, first.firstLeaf());
    yield* this.#addLeaves(rows, rows.currentLeaf());
  }

  /** Adds the rows from the cursor on. */
  *#addLeaves(rows: Rows, first: Pack | undefined): Generator<number, void> {
    for (let leaf = first; leaf !== undefined; leaf = rows.nextLeaf()) {
      this.#chunks.addRows(leaf);
      yield 1 + ((leaf.end - leaf.at) >>> 11);
    }
  }
}
