import type { Schema } from "../../../search/schema.ts";
import { parseSchema } from "../../../search/syntax/schema.ts";
import { Span } from "../../storage/trees/item.ts";
import { RowKey, readNumber } from "../tables/row-key.ts";
import { Rows, type Tables, tables } from "../tables/tables.ts";

/** The replicated part of an index. Its strings have one character per byte. */
export interface IndexDefinition {
  readonly name: string;
  /** The arguments of FT.CREATE after the name. */
  readonly words: readonly string[];
  /** The revision that created the index, which distinguishes it from an earlier one of the same name. */
  readonly revision: number;
  readonly schema: Schema;
}

/**
 * The definitions of the search indexes, in a system table. The key of a row is the name. Its value is the revision, and
 * then each word after its length; all numbers have 6 bytes.
 */
export class Definitions {
  /** Incremented whenever the definitions may have changed. */
  changes = 0;
  readonly #tables: Tables;
  #byName = new Map<string, IndexDefinition>();

  constructor(store: Tables) {
    this.#tables = store;
  }

  get size(): number {
    return this.#byName.size;
  }

  /** In the order of their names. */
  get all(): readonly IndexDefinition[] {
    return [...this.#byName.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  find(name: string): IndexDefinition | undefined {
    return this.#byName.get(name);
  }

  add(definition: IndexDefinition): void {
    const value = new RowKey().number(definition.revision);
    for (const word of definition.words)
      value.number(word.length).rest(Buffer.from(word, "latin1"), 0, word.length);
    this.#tables.set(tables.searchIndexes, spanOf(definition.name), value);
    this.#byName.set(definition.name, definition);
    this.changes++;
  }

  remove(name: string): void {
    this.#tables.delete(tables.searchIndexes, spanOf(name));
    this.#byName.delete(name);
    this.changes++;
  }

  /** Reads the table again, after a snapshot was loaded or a transaction undone. */
  reload(): void {
    const before = this.#byName;
    const rows = new Rows(this.#tables);
    this.#byName = new Map();
    for (rows.seek(tables.searchIndexes, new Span()); rows.isAt(tables.searchIndexes); rows.next()) {
      const { bytes, from, to } = rows.readKey(new Span());
      const name = bytes.toString("latin1", from, to);
      const value = rows.readValue(new Span());
      const known = before.get(name);
      this.#byName.set(name, known?.revision === readNumber(value, 0) ? known : decode(name, value));
    }
    this.changes++;
  }
}

function decode(name: string, value: Span): IndexDefinition {
  const words: string[] = [];
  for (let at = numberBytes; at < value.length; at += numberBytes + words.at(-1)!.length) {
    const from = value.from + at + numberBytes;
    words.push(value.bytes.toString("latin1", from, from + readNumber(value, at)));
  }
  return { name, words, revision: readNumber(value, 0), schema: parseSchema(words) };
}

function spanOf(text: string): Span {
  return new Span().set(Buffer.from(text, "latin1"), 0, text.length);
}

const numberBytes = 6;
