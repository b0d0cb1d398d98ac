import { Span } from "../../storage/trees/item.ts";
import { Rows, type Table, type Tables } from "./tables.ts";

/** A system table whose keys and values are text. */
export class TextRows {
  readonly #tables: Tables;
  readonly #table: Table;
  readonly #rows: Rows;

  constructor(store: Tables, table: Table) {
    this.#tables = store;
    this.#table = table;
    this.#rows = new Rows(store);
  }

  /** Returns the value of a row; "" if there is none. */
  get(name: string): string {
    if (!this.#rows.seek(this.#table, spanOf(name))) return "";
    const { bytes, from, to } = this.#rows.readValue(new Span());
    return bytes.toString("utf8", from, to);
  }

  /** Sets the value of a row. An empty value deletes it. */
  set(name: string, value: string): void {
    if (value === "") this.#tables.delete(this.#table, spanOf(name));
    else this.#tables.set(this.#table, spanOf(name), spanOf(value));
  }
}

function spanOf(text: string): Span {
  const bytes = Buffer.from(text);
  return new Span().set(bytes, 0, bytes.length);
}
