import { Span } from "../../storage/trees/item.ts";
import { RowKey } from "../tables/row-key.ts";
import { Rows, type Tables, tables } from "../tables/tables.ts";

/**
 * Records which user opened a session, if that user has restricted permissions. Session IDs are easy to
 * guess. Without an owner, such a user could read the stored replies of other users, or use up their sequence
 * numbers so that their writes are never applied.
 */
export class SessionOwners {
  readonly #tables: Tables;
  readonly #rows: Rows;

  constructor(store: Tables) {
    this.#tables = store;
    this.#rows = new Rows(store);
  }

  set(id: number, user: Buffer): void {
    this.#tables.set(tables.sessionOwners, row.clear().number(id), name.set(user, 0, user.length));
  }

  /**
   * Returns the owner's user name as latin1 text, or undefined if the session has no owner or is not open.
   */
  find(id: number): string | undefined {
    if (!this.#rows.seek(tables.sessionOwners, row.clear().number(id))) return undefined;
    const { bytes, from, to } = this.#rows.readValue(name);
    return bytes.toString("latin1", from, to);
  }

  remove(id: number): void {
    this.#tables.delete(tables.sessionOwners, row.clear().number(id));
  }
}

const row: RowKey = new RowKey();
const name: Span = new Span();
