import { orMoreMemory, type ReplicatedLimits } from "../../replicated-limits.ts";
import { Span } from "../../storage/trees/item.ts";
import { RowKey } from "../tables/row-key.ts";
import { Rows, type Tables, tables } from "../tables/tables.ts";
import type { ScriptFlag } from "./flags.ts";
import { LibraryChanges } from "./library-changes.ts";

/** What FUNCTION LIST reports about a function. */
export interface FunctionInfo {
  readonly name: string;
  readonly description?: string;
  readonly flags: readonly ScriptFlag[];
}

export interface Library {
  /** Identifies this version of the library in the local cache of compiled code. */
  readonly id: symbol;
  readonly name: string;
  readonly functions: readonly FunctionInfo[];
  readonly bytes: number;
}

/** A registered function and its library. */
export interface RegisteredFunction {
  readonly library: Library;
  readonly info: FunctionInfo;
}

/**
 * The function libraries from FUNCTION LOAD. They are replicated state, stored as one system table row per
 * library. The row's key is the library name. Its value is the functions' metadata as JSON, a newline, and
 * the code.
 */
export class Functions {
  readonly changes: LibraryChanges;
  readonly #libraries = new Map<string, Library>();
  /** All functions, by lowercase name. */
  readonly #functions = new Map<string, RegisteredFunction>();
  readonly #state: { readonly limits: ReplicatedLimits };
  readonly #tables: Tables;
  readonly #rows: Rows;
  #bytes = 0;
  #metadataBytes = 0;

  constructor(store: Tables, state: { readonly limits: ReplicatedLimits }) {
    this.#state = state;
    this.#tables = store;
    this.changes = new LibraryChanges(store);
    this.#rows = new Rows(store);
  }

  get libraries(): ReadonlyMap<string, Library> {
    return this.#libraries;
  }

  /** The libraries sorted by name. Unlike the order of `libraries`, this is the same on all members. */
  get sorted(): Library[] {
    return [...this.#libraries.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  get functionCount(): number {
    return this.#functions.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** The total size of the names, descriptions and flags of all functions. See `metadataBytesOf`. */
  get metadataBytes(): number {
    return this.#metadataBytes;
  }

  /** Finds a function by name, ignoring case. */
  find(name: string): RegisteredFunction | undefined {
    return this.#functions.get(name) ?? this.#functions.get(name.toLowerCase());
  }

  codeOf(library: Library): string {
    this.#rows.seek(tables.functions, keyOf(library.name));
    const { bytes, from, to } = this.#rows.readValue(found);
    const text = bytes.toString("latin1", from, to);
    return text.slice(text.indexOf("\n") + 1);
  }

  /**
   * Returns the error that prevents adding a library, or "" if there is none. `replaced` is the library that
   * it would replace.
   */
  refusalOf(functions: readonly FunctionInfo[], bytes: number, replaced: Library | undefined): string {
    const taken = functions.find(({ name }) => {
      const known = this.find(name);
      return known !== undefined && known.library !== replaced;
    });
    if (taken !== undefined) return `ERR Function ${taken.name} already exists`;
    if (this.#bytes - (replaced?.bytes ?? 0) + bytes <= this.#state.limits.scriptsBytesMax) return "";
    return tooManyLibraries(this.#state.limits);
  }

  /** Adds a library, replacing one with the same name, and returns it. */
  add(name: string, functions: readonly FunctionInfo[], code: string): Library {
    this.delete(name);
    const library = { id: Symbol(), name, functions, bytes: code.length };
    this.#index(library);
    const bytes = Buffer.from(`${JSON.stringify(functions)}\n${code}`, "latin1");
    this.#tables.set(tables.functions, keyOf(name), value.clear().rest(bytes, 0, bytes.length));
    return library;
  }

  /** Removes a library. Returns false if there is none. */
  delete(name: string): boolean {
    const library = this.#libraries.get(name);
    if (library === undefined) return false;
    this.#libraries.delete(name);
    for (const { name: each } of library.functions) this.#functions.delete(each.toLowerCase());
    this.#bytes -= library.bytes;
    this.#metadataBytes -= metadataBytesOf(library.functions);
    return this.#tables.delete(tables.functions, keyOf(name));
  }

  flush(): void {
    for (const name of [...this.#libraries.keys()]) this.delete(name);
  }

  /** Rebuilds the maps from the rows, after a snapshot was loaded or a transaction undone. */
  reload(): void {
    this.#libraries.clear();
    this.#functions.clear();
    this.#bytes = 0;
    this.#metadataBytes = 0;
    const rows = this.#rows;
    for (rows.seek(tables.functions, row.clear()); rows.isAt(tables.functions); rows.next()) {
      const name = rows.readKey(found).copy().toString("latin1");
      const { bytes, from, to } = rows.readValue(found);
      const end = bytes.indexOf("\n", from);
      const functions = JSON.parse(bytes.toString("latin1", from, end)) as FunctionInfo[];
      this.#index({ id: Symbol(), name, functions, bytes: to - end - 1 });
    }
  }

  #index(library: Library): void {
    this.#libraries.set(library.name, library);
    for (const info of library.functions) this.#functions.set(info.name.toLowerCase(), { library, info });
    this.#bytes += library.bytes;
    this.#metadataBytes += metadataBytesOf(library.functions);
  }
}

/** Returns the size of the names, descriptions and flags of functions, which stay on the JavaScript heap. */
export function metadataBytesOf(functions: readonly FunctionInfo[]): number {
  return functions.reduce(
    (sum, { name, description = "", flags }) => sum + name.length + description.length + 16 * flags.length,
    0,
  );
}

function keyOf(name: string): RowKey {
  const bytes = Buffer.from(name, "latin1");
  return row.clear().rest(bytes, 0, bytes.length);
}

const row: RowKey = new RowKey();
const value: RowKey = new RowKey();
const found: Span = new Span();

/** The error for libraries that exceed their total size. */
export function tooManyLibraries(current: ReplicatedLimits): string {
  const advice = orMoreMemory(current, "scriptsBytesMax");
  return `TOO_LARGE all libraries of functions may have ${current.scriptsBytesMax} bytes${advice && `: delete some${advice}`}`;
}
