import type { Arguments } from "../../../protocol/arguments.ts";
import { type ApplyContext, hasExpired } from "../../storage/keys/apply-context.ts";
import { Span } from "../../storage/trees/item.ts";
import { RowKey } from "../tables/row-key.ts";
import { Rows, type Tables, tables } from "../tables/tables.ts";

/** A running or blocked command, whose keys are given as argument indexes. */
interface KeyedCommand {
  readonly db: number;
  readonly args: Arguments;
}

/** The value of a row, stored as three little-endian doubles. */
interface Source {
  /** The revision of the first pop that the row covers. The key was deleted after any earlier one. */
  readonly since: number;
  /** The number of held replies that the row covers. */
  readonly replies: number;
  /** The key's expiry time (storage/keys/deadline.ts); 0 for none. */
  readonly deadline: number;
}

/**
 * The lists and sorted sets from which held replies have popped elements. A pop usually removes its key, so a later
 * DEL, FLUSHDB or EXPIRE is recorded here. Undoing the pop then neither revives a deleted key nor loses a TTL.
 */
export class SourceKeys {
  readonly #tables: Tables;
  readonly #rows: Rows;
  readonly #context: ApplyContext;

  constructor(store: Tables, context: ApplyContext) {
    this.#tables = store;
    this.#rows = new Rows(store);
    this.#context = context;
  }

  /** Records the pop of this revision, from a key that had this expiry time. */
  add(command: KeyedCommand, key: number, revision: number, deadline: number): void {
    const source = this.#findLive(command, key) ?? { since: revision, replies: 0, deadline };
    this.#write({ since: source.since, replies: source.replies + 1, deadline: deadline || source.deadline });
  }

  /** Forgets the pop of this revision. */
  remove(command: KeyedCommand, key: number, revision: number): void {
    const source = this.#find(command, key);
    if (source === undefined || source.since > revision) return;
    if (source.replies === 1) this.deleted(command, key);
    else this.#write({ ...source, replies: source.replies - 1 });
  }

  /** Returns a key's expiry time, or undefined if it was deleted or has expired since the pop of this revision. */
  deadlineOf(
    command: KeyedCommand,
    key: number,
    revision: number = Number.POSITIVE_INFINITY,
  ): number | undefined {
    const source = this.#findLive(command, key);
    return source !== undefined && source.since <= revision ? source.deadline : undefined;
  }

  setDeadline(command: KeyedCommand, key: number, deadline: number): void {
    const source = this.#findLive(command, key);
    if (source !== undefined) this.#write({ ...source, deadline });
  }

  deleted(command: KeyedCommand, key: number): void {
    if (this.#find(command, key) !== undefined) this.#tables.delete(tables.sourceKeys, row);
  }

  flushed(db: number): void {
    const rows = this.#rows;
    for (;;) {
      rows.seek(tables.sourceKeys, row.clear().byte(db));
      if (!rows.isAt(tables.sourceKeys) || !rows.readKey(found).beginsWith(row, 1)) return;
      this.#tables.delete(tables.sourceKeys, row.clear().rest(found.bytes, found.from, found.to));
    }
  }

  #findLive(command: KeyedCommand, key: number): Source | undefined {
    const source = this.#find(command, key);
    return source === undefined || hasExpired(this.#context, source.deadline) ? undefined : source;
  }

  #find({ db, args }: KeyedCommand, key: number): Source | undefined {
    row.clear().byte(db).rest(args.bytes, args.start[key]!, args.end[key]!);
    if (!this.#rows.seek(tables.sourceKeys, row)) return undefined;
    const { view, from } = this.#rows.readValue(found);
    return {
      since: view.getFloat64(from, true),
      replies: view.getFloat64(from + 8, true),
      deadline: view.getFloat64(from + 16, true),
    };
  }

  /** Writes the row that `#find` was last called for. */
  #write({ since, replies, deadline }: Source): void {
    value.view.setFloat64(0, since, true);
    value.view.setFloat64(8, replies, true);
    value.view.setFloat64(16, deadline, true);
    this.#tables.set(tables.sourceKeys, row, value);
  }
}

const row: RowKey = new RowKey();
const found: Span = new Span();
const value: Span = new Span().set(Buffer.alloc(24), 0, 24);
