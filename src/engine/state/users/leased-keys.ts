import { parseInt64 } from "../../../base/int64.ts";
import { prefixEnd } from "../../../base/prefix-end.ts";
import { viewOf } from "../../../base/words.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import { Span } from "../../storage/trees/item.ts";
import type { LeaseId } from "../leases.ts";
import { RowKey } from "../tables/row-key.ts";
import { Rows, type Tables, tables } from "../tables/tables.ts";
import type { KeyPatterns } from "./key-patterns.ts";

/** Checks the keys of a lease against a user's key patterns and databases. */
export class LeasedKeys {
  readonly #rows: Rows;

  constructor(store: Tables) {
    this.#rows = new Rows(store);
  }

  /**
   * Whether `patterns` grant `access` to all keys of a lease, in any database. Keys that share an allowed
   * prefix are skipped with a single seek.
   */
  areAllowed(id: LeaseId, patterns: KeyPatterns, access: number): boolean {
    const keyAt = id.length + 1;
    for (let next = id; ;) {
      const row = this.#rowFrom(id, next);
      if (row === undefined) return true;
      if (!patterns.allowsKey(row, keyAt, row.length, access)) return false;
      next = Buffer.concat([row.subarray(0, keyAt), patterns.nextToCheck(row.subarray(keyAt), access)]);
    }
  }

  /** Whether all keys of a lease are in these databases. It takes one seek for each database. */
  areWithin(id: LeaseId, databases: ReadonlySet<number>): boolean {
    for (let next: Buffer | undefined = id; next !== undefined;) {
      const row = this.#rowFrom(id, next);
      if (row === undefined) break;
      if (!databases.has(row[id.length]!)) return false;
      next = prefixEnd(row.subarray(0, id.length + 1));
    }
    return true;
  }

  /** Returns the first row key of a lease at or after `from`. It consists of the ID, one byte for the database, and the key. */
  #rowFrom(id: LeaseId, from: Buffer): Buffer | undefined {
    const rows = this.#rows;
    rows.seek(tables.leased, seekKey.clear().rest(from, 0, from.length));
    if (!rows.isAt(tables.leased)) return undefined;
    const row = rows.readKey(found).copy();
    return id.equals(row.subarray(0, id.length)) ? row : undefined;
  }
}

/** Returns the lease ID in argument `at`, or undefined if that is missing or not an integer. */
export function leaseIdAt({ bytes, start, end, count }: Arguments, at: number): LeaseId | undefined {
  const number = count > at ? parseInt64(bytes, start[at]!, end[at]!) : undefined;
  return number === undefined ? undefined : leaseIdOf(BigInt(number));
}

export function leaseIdOf(number: bigint): LeaseId {
  const id = Buffer.alloc(8);
  viewOf(id).setBigInt64(0, number);
  return id;
}

const seekKey: RowKey = new RowKey();
const found: Span = new Span();
