import { Span } from "../../storage/trees/item.ts";
import { Rows, type Tables, tables } from "../tables/tables.ts";

/** The aliases of search indexes, in a system table. The key of a row is the alias, and its value the name of an index. */
export class Aliases {
  readonly #tables: Tables;
  readonly #targets = new Map<string, string>();
  readonly #byTarget = new Map<string, Set<string>>();

  constructor(store: Tables) {
    this.#tables = store;
  }

  get size(): number {
    return this.#targets.size;
  }

  targetOf(alias: string): string | undefined {
    return this.#targets.get(alias);
  }

  /** Returns the aliases of an index, in order. */
  of(target: string): string[] {
    return [...(this.#byTarget.get(target) ?? [])].sort();
  }

  /** Adds an alias, or moves it. The target must be an index, and the alias must not be one. */
  set(alias: string, target: string): void {
    this.#tables.set(tables.searchAliases, spanOf(alias), spanOf(target));
    this.#unlink(alias);
    this.#link(alias, target);
  }

  remove(alias: string): void {
    this.#tables.delete(tables.searchAliases, spanOf(alias));
    this.#unlink(alias);
  }

  /** Reads the table again, after a snapshot was loaded or a transaction undone. */
  reload(): void {
    this.#targets.clear();
    this.#byTarget.clear();
    const rows = new Rows(this.#tables);
    for (rows.seek(tables.searchAliases, new Span()); rows.isAt(tables.searchAliases); rows.next())
      this.#link(textOf(rows.readKey(new Span())), textOf(rows.readValue(new Span())));
  }

  #link(alias: string, target: string): void {
    this.#targets.set(alias, target);
    this.#byTarget.getOrInsertComputed(target, () => new Set()).add(alias);
  }

  #unlink(alias: string): void {
    const target = this.#targets.get(alias);
    if (target === undefined) return;
    this.#targets.delete(alias);
    const others = this.#byTarget.get(target)!;
    others.delete(alias);
    if (others.size === 0) this.#byTarget.delete(target);
  }
}

export function spanOf(text: string): Span {
  return new Span().set(Buffer.from(text, "latin1"), 0, text.length);
}

export function textOf({ bytes, from, to }: Span): string {
  return bytes.toString("latin1", from, to);
}
