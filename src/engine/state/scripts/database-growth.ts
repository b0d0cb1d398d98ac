import { limits } from "../../../base/limits.ts";
import type { TextRows } from "../tables/text-rows.ts";

/** What the proposer of a log entry has measured of one database, and what it allows. */
export interface DatabaseRoom {
  readonly db: number;
  readonly usedBytes: number;
  /** The size above which the database is full; Infinity if it has no limit, or can evict keys. */
  readonly softBytes: number;
  /** The size that no write may exceed; Infinity if the database has no limit. */
  readonly hardBytes: number;
  /** The bytes by which eviction can reduce the size afterwards. */
  readonly evictableBytes: number;
  /** Whether a single command may exceed the hard limit, and so has to be executed like a transaction. */
  readonly needsRollback?: boolean;
}

/**
 * The part of `GrowthLimit` for `maxmemory-databases`. Only the execution shows to which databases a script adds data, or
 * how much a transaction, COPY, MOVE or SWAPDB adds. So all members keep a running total of that for each database, and
 * the proposer logs by how much the real size exceeds the total that it has applied.
 */
export class DatabaseGrowth {
  /** Whether the current log entry has limits. Otherwise its commands are not measured. */
  isOn = false;
  readonly #totalBytes = new Float64Array(limits.databasesMax);
  /** The net growth of each database to which the running transaction has written. */
  readonly #uncommittedBytes = new Map<number, number>();
  /** The result of `encode` for the current log entry. */
  #logged: readonly number[] = [];
  readonly #rows: TextRows;

  constructor(rows: TextRows) {
    this.#rows = rows;
  }

  totalOf(db: number): number {
    return this.#totalBytes[db]!;
  }

  /** Returns the numbers for `set`, from measurements of the current state. A database may be left out if it is empty and `totalOf` it is 0. */
  encode(rooms: readonly DatabaseRoom[]): number[] {
    const numbers: number[] = [];
    for (const { db, usedBytes, softBytes, hardBytes, evictableBytes, needsRollback } of rooms)
      numbers.push(
        db,
        usedBytes - this.totalOf(db),
        softBytes,
        hardBytes,
        evictableBytes,
        needsRollback ? 1 : 0,
      );
    return numbers.map(Math.ceil);
  }

  /** Sets the limits until the next log entry. */
  set(numbers: readonly number[]): void {
    this.isOn = true;
    this.#logged = numbers;
  }

  /** The size of a database, with the writes of the running transaction. */
  sizeOf(db: number): number {
    return (this.#field(db, fields.offset) ?? 0) + this.totalOf(db) + (this.#uncommittedBytes.get(db) ?? 0);
  }

  hasLimit(db: number): boolean {
    return Number.isFinite(this.#field(db, fields.hard));
  }

  /** See `DatabaseRoom.needsRollback`. */
  needsRollback(db: number): boolean {
    return this.#field(db, fields.rollback) === 1;
  }

  isFull(db: number): boolean {
    return this.sizeOf(db) > (this.#field(db, fields.soft) ?? Number.POSITIVE_INFINITY);
  }

  /** Whether a script may not add data. As in Redis, it may after its first write, so that it is not stopped halfway. */
  refusesScript(db: number): boolean {
    return this.isOn && !this.#uncommittedBytes.has(db) && this.isFull(db);
  }

  /** Whether a database stays within its hard limit if it grows by `bytes`. With `mayEvict`, its present keys can make room. */
  fits(db: number, bytes: number, mayEvict: boolean = true): boolean {
    const evictableBytes = mayEvict ? (this.#field(db, fields.evictable) ?? 0) : 0;
    const hardBytes = this.#field(db, fields.hard) ?? Number.POSITIVE_INFINITY;
    return this.sizeOf(db) + bytes - evictableBytes <= hardBytes;
  }

  /** Counts the net growth that a write has caused. */
  add(db: number, bytes: number): void {
    if (this.isOn) this.#uncommittedBytes.set(db, (this.#uncommittedBytes.get(db) ?? 0) + Math.ceil(bytes));
  }

  /** The error if the running transaction has grown a database beyond its hard limit, or else "". */
  get refusal(): string {
    for (const [db, bytes] of this.#uncommittedBytes)
      if (bytes > 0 && !this.fits(db, 0)) return overDatabaseLimit(db);
    return "";
  }

  commit(): void {
    if (this.#uncommittedBytes.size === 0) return;
    for (const [db, bytes] of this.#uncommittedBytes) {
      if (bytes === 0) continue;
      this.#totalBytes[db]! += bytes;
      this.#rows.set(`${db}`, `${this.#totalBytes[db]}`);
    }
    this.#uncommittedBytes.clear();
  }

  undo(): void {
    this.#uncommittedBytes.clear();
  }

  reload(): void {
    for (let db = 0; db < limits.databasesMax; db++) this.#totalBytes[db] = Number(this.#rows.get(`${db}`));
  }

  #field(db: number, field: number): number | undefined {
    const logged = this.#logged;
    for (let at = 0; at < logged.length; at += numbersPerDatabase)
      if (logged[at] === db) return logged[at + field];
    return undefined;
  }
}

/** The positions in the numbers of one database, which begin with its index. */
const fields = { offset: 1, soft: 2, hard: 3, evictable: 4, rollback: 5 } as const;
const numbersPerDatabase = 6;

export function overDatabaseLimit(db: number): string {
  return `OOM command not allowed because database ${db} would exceed its limit in 'maxmemory-databases': delete keys, or raise the limit`;
}

export function isDatabaseLimitError(error: string): boolean {
  return error.startsWith("OOM command not allowed because database ");
}
