import { limits } from "../../../base/limits.ts";
import { Span } from "../../storage/trees/item.ts";
import { Rows, type Tables, tables } from "../tables/tables.ts";
import { TextRows } from "../tables/text-rows.ts";

/** The last time that a library was loaded or deleted in a shard. */
export interface LibraryChange {
  /** The wall time in ms; 0 if that was before the first split, or before engine version 9. */
  readonly atMs: number;
  /** Whether the change was copied from another shard, and no client has repeated it here yet. */
  readonly isCopy: boolean;
}

/** The estimated size of a row, without the library's name. */
const rowBytes = 64;

/** Records the changes of libraries in a sharded cluster, so that two shards can tell which has the newer version. */
export class LibraryChanges {
  readonly #tables: Tables;
  readonly #rows: TextRows;

  constructor(store: Tables) {
    this.#tables = store;
    this.#rows = new TextRows(store, tables.libraryChanges);
  }

  get(name: string): LibraryChange {
    const [atMs, isCopy] = this.#rows.get(name).split(" ");
    return { atMs: Number(atMs), isCopy: isCopy === "1" };
  }

  set(name: string, { atMs, isCopy }: LibraryChange): void {
    this.#rows.set(name, `${atMs} ${Number(isCopy)}`);
  }

  /** The sorted names of all libraries with a recorded change, including deleted ones. */
  names(): string[] {
    const [rows, key] = [new Rows(this.#tables), new Span()];
    const names: string[] = [];
    for (rows.seek(tables.libraryChanges, key); rows.isAt(tables.libraryChanges); rows.next())
      names.push(rows.readKey(key).copy().toString());
    return names;
  }

  /** Drops the oldest deletions above the limit. Returns the number of rows that it has visited. */
  trim(existing: ReadonlyMap<string, unknown>): number {
    const bytesOf = (names: string[]): number => names.reduce((sum, name) => sum + name.length + rowBytes, 0);
    const all = this.names();
    const deleted = all.filter((name) => !existing.has(name));
    let excess = bytesOf(deleted) - limits.deletedLibrariesBytesMax;
    const changes = excess > 0 ? deleted.map((name) => ({ name, ...this.get(name) })) : [];
    for (const { name } of changes.sort((a, b) => a.atMs - b.atMs)) {
      if (excess <= 0) break;
      this.#rows.set(name, "");
      excess -= bytesOf([name]);
    }
    return all.length;
  }
}
