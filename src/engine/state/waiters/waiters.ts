import { u48Max } from "../../../base/numbers.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import type { ReplicatedLimits } from "../../replicated-limits.ts";
import type { ApplyContext } from "../../storage/keys/apply-context.ts";
import { Span } from "../../storage/trees/item.ts";
import { RowKey, readNumber, readText, textEnd } from "../tables/row-key.ts";
import { Rows, type Tables, tables } from "../tables/tables.ts";
import { type Callers, noCallers } from "./callers.ts";
import { groupClaimers, groupReaders, readWaiter, type Waiter, writeWaiter } from "./waiter.ts";

/** The parts of the running command that `Waiters.begin` needs. `Execution` satisfies this interface. */
interface BlockingCommand {
  readonly state: { readonly limits: ReplicatedLimits };
  readonly args: Arguments;
  readonly out: ReplyWriter;
  readonly db: number;
  readonly now: number;
  changed: boolean;
}

/** The client on whose behalf a command may block. */
export interface Caller {
  /** The member to which the client is connected. */
  readonly member: string;
  /** Cluster time at which the command times out; 0 to use its own timeout. */
  readonly deadline: number;
  /** The session and sequence number of the command. Session 0 means that it has none. */
  readonly session: number;
  readonly sequence: number;
}

/** The index of the group name in the stored arguments of a blocked XREADGROUP. */
export const groupAt = 2;

/** What a command waits for: keys at [firstKey, endKey) of its arguments that hold a value of this kind. */
export interface Wanted {
  readonly kind: number;
  readonly firstKey: number;
  readonly endKey: number;
  /** The timeout in ms; 0 for none. */
  readonly timeoutMs: number;
  /** The arguments to retry the command with, if they differ from the original ones. */
  readonly args?: Arguments;
  /** For `groupClaimers`: the min-idle-time, and the cluster time at which an entry will have reached it. */
  readonly minIdle?: number;
  readonly retryAt?: number;
}

/** A key that has changed while commands waited for it. */
export interface ReadyKey {
  readonly db: number;
  readonly key: Buffer;
}

/**
 * The blocked commands, such as BLPOP, in the order in which they blocked. They are replicated rows of the
 * system tables, so every member gives an element to the same client.
 *
 * `begin` registers a blocked command. A write such as LPUSH calls `changed` to mark its key as ready, and
 * executor/serving.ts then retries that key's waiters.
 */
export class Waiters {
  count = 0;
  /** Cluster time at which the next waiter times out or is retried; Infinity if there is none. */
  earliest: number = Number.POSITIVE_INFINITY;
  /** Set while the running command is allowed to block. Undefined inside a transaction or script. */
  caller: Caller | undefined;
  /**
   * The ID of the last waiter that blocked. The local replication layer resets this to 0 once it has recorded
   * which client is waiting.
   */
  begun = 0;
  /** Set by a `serve` function that returns false: the cluster time at which it will succeed, or Infinity. */
  servableAt: number = Number.POSITIVE_INFINITY;
  /** Delivers the replies of waiters to this member's clients. Not replicated. */
  callers: Callers = noCallers;

  readonly #tables: Tables;
  readonly #context: ApplyContext;
  readonly #rows: Rows;
  #ready: ReadyKey[] = [];

  constructor(store: Tables, context: ApplyContext) {
    this.#tables = store;
    this.#context = context;
    this.#rows = new Rows(store);
  }

  /**
   * Blocks a command that found no data, or replies with an error if a limit is exceeded. Returns false,
   * without a reply, if the command may not block; the handler must then reply immediately.
   */
  begin(x: BlockingCommand, wanted: Wanted): boolean {
    const { kind, firstKey, endKey, timeoutMs, args = x.args } = wanted;
    const { caller } = this;
    if (caller === undefined) return false;
    const { limits } = x.state;
    if (args.to - args.from > limits.waiterBytesMax) {
      x.out.error(`TOO_LARGE a command that waits may have ${limits.waiterBytesMax} bytes`);
      return true;
    }
    if (this.count >= limits.waitersMax) {
      x.out.error(`BUSY ${limits.waitersMax} commands wait already, and no more may: try again later`);
      return true;
    }
    const { member, session, sequence } = caller;
    const until = caller.deadline || (timeoutMs === 0 ? 0 : x.now + timeoutMs);
    const id = this.#context.revision;
    const deadline = until > u48Max ? 0 : until;
    const minIdle = kind === groupClaimers ? Math.min(wanted.minIdle!, u48Max) : 0;
    const waiter = {
      id,
      db: x.db,
      kind,
      deadline,
      member,
      session,
      sequence,
      args,
      firstKey,
      endKey,
      minIdle,
      retryAt: 0,
    };
    this.#add(waiter);
    if (wanted.retryAt !== undefined) this.retryBy(waiter, wanted.retryAt);
    // The waiter's ID is this command's revision, so the command must advance the revision.
    x.changed = true;
    this.begun = id;
    x.out.blocks();
    return true;
  }

  #add(waiter: Waiter): void {
    const { id, deadline, session, sequence, firstKey, endKey } = waiter;
    this.#tables.set(tables.waiters, row.clear().number(id), writeWaiter(value, waiter));
    for (let key = firstKey; key < endKey; key++)
      for (const kind of queuesOf(waiter))
        this.#tables.add(tables.awaited, this.#keyOf(waiter, key, kind), value.clear().number(key));
    if (deadline > 0) this.#tables.set(tables.waitEnds, row.clear().number(deadline).number(id), nothing);
    if (session > 0)
      this.#tables.set(
        tables.numberedWaits,
        row.clear().number(session).number(sequence),
        value.clear().number(id),
      );
    this.count++;
    if (deadline > 0) this.earliest = Math.min(this.earliest, deadline);
  }

  /** Removes a waiter that was served or has timed out. */
  remove(waiter: Waiter): void {
    const { id, deadline, session, sequence, firstKey, endKey } = waiter;
    this.#tables.delete(tables.waiters, row.clear().number(id));
    for (let key = firstKey; key < endKey; key++)
      for (const kind of queuesOf(waiter))
        this.#tables.delete(tables.awaited, this.#keyOf(waiter, key, kind));
    if (deadline > 0) this.#tables.delete(tables.waitEnds, row.clear().number(deadline).number(id));
    if (session > 0) this.#tables.delete(tables.numberedWaits, row.clear().number(session).number(sequence));
    this.count--;
    if (deadline > 0 && deadline <= this.earliest) this.#readEarliest();
    if (waiter.kind !== groupClaimers) return;
    // Only the first claimer of a group is sure to have a retry time, so the next one may need its own now.
    this.#moveRetry(waiter, 0);
    this.#markKeysReady(waiter);
  }

  /** Ensures that a waiter is retried at the cluster time `time` or earlier, unless it times out first. */
  retryBy(waiter: Waiter, time: number): void {
    if (time < (waiter.retryAt || waiter.deadline || u48Max)) this.#setRetry(waiter, time);
  }

  /** Marks the keys of a waiter as ready, because its retry time has come. */
  retry(waiter: Waiter): void {
    this.#setRetry(waiter, 0);
    this.#markKeysReady(waiter);
  }

  #setRetry(waiter: Waiter, retryAt: number): void {
    this.#tables.set(
      tables.waiters,
      row.clear().number(waiter.id),
      writeWaiter(value, { ...waiter, retryAt }),
    );
    this.#moveRetry(waiter, retryAt);
  }

  /** Moves a waiter's row in the table of timeouts from its retry time to `to`. A time of 0 has no row. */
  #moveRetry({ id, retryAt }: Waiter, to: number): void {
    if (retryAt > 0) this.#tables.delete(tables.waitEnds, row.clear().number(retryAt).number(id));
    if (to > 0) this.#tables.set(tables.waitEnds, row.clear().number(to).number(id), nothing);
    this.#readEarliest();
  }

  #markKeysReady({ db, args, firstKey, endKey }: Waiter): void {
    for (let key = firstKey; key < endKey; key++) this.#ready.push({ db, key: args.copyOf(key) });
  }

  /**
   * The row key that indexes a waiter by one of its keys: database, key, kind, the group name for XREADGROUP,
   * the min-idle-time in the queue of claimers, and ID.
   */
  #keyOf({ id, db, args, minIdle }: Waiter, key: number, kind: number): RowKey {
    row.clear().byte(db).text(args.bytes, args.start[key]!, args.end[key]!).byte(kind);
    if (kind >= groupClaimers) row.text(args.bytes, args.start[groupAt]!, args.end[groupAt]!);
    if (kind === groupClaimers) row.number(minIdle);
    return row.number(id);
  }

  find(id: number): Waiter | undefined {
    if (this.count === 0 || !this.#rows.seek(tables.waiters, row.clear().number(id))) return undefined;
    return readWaiter(id, this.#rows.readValue(found));
  }

  /** The waiter with this session and sequence number. */
  findNumbered(session: number, sequence: number): Waiter | undefined {
    if (this.count === 0) return undefined;
    const exists = this.#rows.seek(tables.numberedWaits, row.clear().number(session).number(sequence));
    return exists ? this.find(readNumber(this.#rows.readValue(found), 0)) : undefined;
  }

  /** The consumer groups that have blocked readers on this key. */
  groupsOf({ db, key }: ReadyKey): readonly Buffer[] {
    const groups: Buffer[] = [];
    const rows = this.#rows;
    const start = (): RowKey => row.clear().byte(db).text(key, 0, key.length).byte(groupReaders);
    const { length } = start();
    for (rows.seek(tables.awaited, row); this.count > 0 && rows.isAt(tables.awaited); ) {
      if (!rows.readKey(found).beginsWith(start(), length)) break;
      const group = readText(found, length);
      groups.push(group);
      // Seek past all waiters of this group: 255 is greater than the first byte of any waiter ID.
      rows.seek(tables.awaited, row.text(group, 0, group.length).byte(255));
    }
    return groups;
  }

  /**
   * Returns the first waiter on this key with an ID above `after` and a matching kind (and group), together
   * with the index of the key in its arguments. The first of `groupClaimers` has the lowest min-idle-time.
   */
  next(
    { db, key }: ReadyKey,
    kind: number,
    after: number,
    group?: Buffer,
  ): { readonly waiter: Waiter; readonly key: number } | undefined {
    if (this.count === 0) return undefined;
    const rows = this.#rows;
    row.clear().byte(db).text(key, 0, key.length).byte(kind);
    if (group !== undefined) row.text(group, 0, group.length);
    const { length } = row;
    rows.seek(tables.awaited, kind === groupClaimers ? row : row.number(after + 1));
    if (!rows.isAt(tables.awaited) || !rows.readKey(found).beginsWith(row, length)) return undefined;
    const id = readNumber(found, found.length - 6);
    const index = readNumber(rows.readValue(found), 0);
    return { waiter: this.find(id)!, key: index };
  }

  /** All waiters, in the order in which they began. */
  all(): Waiter[] {
    const ids: number[] = [];
    const rows = this.#rows;
    if (this.count > 0)
      for (rows.seek(tables.waiters, row.clear()); rows.isAt(tables.waiters); rows.next())
        ids.push(readNumber(rows.readKey(found), 0));
    return ids.map((id) => this.find(id)!);
  }

  /** The waiter whose timeout or retry time came first; undefined if none has come. */
  firstTimedOut(): Waiter | undefined {
    if (this.earliest > this.#context.now) return undefined;
    this.#rows.seek(tables.waitEnds, row.clear());
    return this.find(readNumber(this.#rows.readKey(found), 6));
  }

  // Keys that become ready

  /**
   * Marks a key as ready after it was set, changed or removed. The caller has checked that `count` is not 0.
   */
  changed(db: number, key: Span): void {
    const { bytes, from, to } = key;
    const rows = this.#rows;
    rows.seek(tables.awaited, row.clear().byte(db).text(bytes, from, to));
    if (!rows.isAt(tables.awaited) || !rows.readKey(found).beginsWith(row, row.length)) return;
    const last = this.#ready.at(-1);
    if (last?.db === db && last.key.compare(bytes, from, to) === 0) return;
    this.#ready.push({ db, key: key.copy() });
  }

  /** Marks all awaited keys of a database as ready, after it was flushed or swapped. */
  databaseChanged(db: number): void {
    const rows = this.#rows;
    if (this.count === 0) return;
    for (rows.seek(tables.awaited, row.clear().byte(db)); rows.isAt(tables.awaited); ) {
      rows.readKey(found);
      if (found.bytes[found.from] !== db) break;
      const key = readText(found, 1);
      this.#ready.push({ db, key });
      // Seek past all waiters for this key: 255 is greater than any `kind` byte, which follows the key.
      rows.seek(
        tables.awaited,
        row
          .clear()
          .rest(found.bytes, found.from, found.from + textEnd(found, 1))
          .byte(255),
      );
    }
  }

  /** Whether any key has been marked as ready since the last `takeReady`. */
  get hasReady(): boolean {
    return this.#ready.length > 0;
  }

  takeReady(): readonly ReadyKey[] {
    const ready = this.#ready;
    this.#ready = [];
    return ready;
  }

  /**
   * Rebuilds the count and the earliest deadline from the rows, after a snapshot was loaded or a transaction
   * undone.
   */
  reload(): void {
    this.#ready = [];
    const rows = this.#rows;
    rows.seek(tables.waiters, row.clear());
    const before = rows.rank;
    rows.seek(tables.awaited, row.clear());
    this.count = rows.rank - before;
    this.#readEarliest();
  }

  #readEarliest(): void {
    const rows = this.#rows;
    rows.seek(tables.waitEnds, row.clear());
    this.earliest = rows.isAt(tables.waitEnds)
      ? readNumber(rows.readKey(found), 0)
      : Number.POSITIVE_INFINITY;
  }
}

/** The queues in which a waiter waits on each of its keys. A claimer also waits for new entries. */
function queuesOf({ kind }: Waiter): readonly number[] {
  return kind === groupClaimers ? [groupClaimers, groupReaders] : [kind];
}

const row: RowKey = new RowKey();
const value: RowKey = new RowKey();
const found: Span = new Span();
const nothing: Span = new Span();
