import { parseSchema } from "../../../search/syntax/schema.ts";
import type { DefinitionSource, IndexDefinition } from "../../indexes/definition.ts";
import { Span } from "../../storage/trees/item.ts";
import { RowKey, readNumber } from "../tables/row-key.ts";
import { Rows, type Tables, tables } from "../tables/tables.ts";
import { Aliases, spanOf, textOf } from "./aliases.ts";

/**
 * The definitions of the search indexes, in a system table. The key of a row is the name. Its value is the revision, and
 * then each word after its length; all numbers have 6 bytes.
 */
export class Definitions implements DefinitionSource {
  readonly changed: Set<string> = new Set();
  readonly aliases: Aliases;
  /** The sum of `heapBytesOf`. */
  heapBytes = 0;
  readonly #tables: Tables;
  #byName = new Map<string, IndexDefinition>();

  constructor(store: Tables) {
    this.#tables = store;
    this.aliases = new Aliases(store);
  }

  get size(): number {
    return this.#byName.size;
  }

  get all(): readonly IndexDefinition[] {
    return [...this.#byName.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  find(name: string): IndexDefinition | undefined {
    return this.#byName.get(name);
  }

  resolve(name: string): IndexDefinition | undefined {
    return this.#byName.get(this.aliases.targetOf(name) ?? name);
  }

  /** Adds a definition, or replaces the one of the same name, whose aliases remain. */
  add(definition: IndexDefinition): void {
    const replaced = this.#byName.get(definition.name);
    if (replaced !== undefined) this.#count(replaced, -1);
    const value = new RowKey().number(definition.revision);
    for (const word of definition.words)
      value.number(word.length).rest(Buffer.from(word, "latin1"), 0, word.length);
    this.#tables.set(tables.searchIndexes, spanOf(definition.name), value);
    this.#byName.set(definition.name, definition);
    this.#count(definition, 1);
  }

  /** Removes a definition with its aliases. */
  remove(name: string): void {
    for (const alias of this.aliases.of(name)) this.aliases.remove(alias);
    this.#tables.delete(tables.searchIndexes, spanOf(name));
    this.#count(this.#byName.get(name)!, -1);
    this.#byName.delete(name);
  }

  /** Reads the table again, after a snapshot was loaded or a transaction undone. */
  reload(): void {
    this.aliases.reload();
    const before = this.#byName;
    const rows = new Rows(this.#tables);
    this.#byName = new Map();
    for (rows.seek(tables.searchIndexes, new Span()); rows.isAt(tables.searchIndexes); rows.next()) {
      const name = textOf(rows.readKey(new Span()));
      const value = rows.readValue(new Span());
      const known = before.get(name);
      const definition = known?.revision === readNumber(value, 0) ? known : decode(name, value);
      this.#byName.set(name, definition);
      if (definition === known) before.delete(name);
      else this.#count(definition, 1);
    }
    for (const removed of before.values()) this.#count(removed, -1);
  }

  #count(definition: IndexDefinition, sign: 1 | -1): void {
    this.heapBytes += sign * heapBytesOf(definition);
    this.changed.add(definition.name);
  }
}

/** Estimates the heap of a definition, with its prefixes in the `PrefixTable`. The result decides that of FT.CREATE. */
export function heapBytesOf({ name, words, schema }: IndexDefinition): number {
  let bytes = 500 + name.length + 400 * schema.prefixes.length;
  for (const word of words) bytes += 64 + 2 * word.length;
  // A parsed JSON path has a few objects for each punctuation mark.
  for (const { path, identifier } of schema.fields)
    bytes += 200 + (path === undefined ? 0 : 300 * identifier.replace(/[\w$\x80-\xff]+/g, "").length);
  return bytes;
}

function decode(name: string, value: Span): IndexDefinition {
  const words: string[] = [];
  for (let at = numberBytes; at < value.length; at += numberBytes + words.at(-1)!.length) {
    const from = value.from + at + numberBytes;
    words.push(value.bytes.toString("latin1", from, from + readNumber(value, at)));
  }
  return { name, words, revision: readNumber(value, 0), schema: parseSchema(words) };
}

const numberBytes = 6;
