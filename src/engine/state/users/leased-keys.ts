import { Span } from "../../storage/trees/item.ts";
import type { LeaseId } from "../leases.ts";
import { RowKey } from "../tables/row-key.ts";
import { Rows, type Tables, tables } from "../tables/tables.ts";
import type { KeyPatterns } from "./key-patterns.ts";

/** Checks the keys of a lease against a user's key patterns. */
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
    const rows = this.#rows;
    // A row key consists of the lease ID, one byte for the database, and the key.
    const keyAt = id.length + 1;
    for (let next = id; ;) {
      rows.seek(tables.leased, seekKey.clear().rest(next, 0, next.length));
      if (!rows.isAt(tables.leased)) return true;
      const row = rows.readKey(found).copy();
      if (!id.equals(row.subarray(0, id.length))) return true;
      if (!patterns.allowsKey(row, keyAt, row.length, access)) return false;
      next = Buffer.concat([row.subarray(0, keyAt), patterns.nextToCheck(row.subarray(keyAt), access)]);
    }
  }
}

const seekKey: RowKey = new RowKey();
const found: Span = new Span();
