import { limits } from "../../../base/limits.ts";
import type { ReplicatedLimits } from "../../replicated-limits.ts";
import { Span } from "../../storage/trees/item.ts";
import { RowKey, readNumber } from "../tables/row-key.ts";
import { Rows, type Tables, tables } from "../tables/tables.ts";

/** The metadata of a cached script. Its source is in the system table, under its SHA-1 digest. */
interface KnownScript {
  readonly bytes: number;
  /**
   * Whether the script came from SCRIPT LOAD, and so stays until SCRIPT FLUSH. Scripts from EVAL are evicted
   * by newer ones.
   */
  readonly isLoaded: boolean;
  /** A logical timestamp for LRU eviction; the script with the lowest is evicted first. See `Scripts.use`. */
  usedAt: number;
}

/**
 * The script cache for EVALSHA. A script's `name` is the hexadecimal SHA-1 digest of its source. The cache is
 * replicated state, so scripts survive a failover or restart.
 *
 * Each script is one system table row. Its key is the binary digest. Its value is u48 usedAt, u8 isLoaded,
 * and the source.
 */
export class Scripts {
  /** Local: the number of scripts from EVAL that were evicted since startup. */
  evicted = 0;
  /** All scripts by SHA-1 digest. `#evaluated` holds those from EVAL, ordered by `usedAt`. */
  readonly #known = new Map<string, KnownScript>();
  readonly #evaluated = new Map<string, KnownScript>();
  readonly #state: { readonly limits: ReplicatedLimits };
  readonly #tables: Tables;
  readonly #rows: Rows;
  /** The highest `usedAt`. `reload` derives it from the rows, so the script that has it is never evicted. */
  #lastUse = 0;
  /** The total size of the scripts from EVAL, and of those from SCRIPT LOAD. */
  #evaluatedBytes = 0;
  #loadedBytes = 0;

  constructor(store: Tables, state: { readonly limits: ReplicatedLimits }) {
    this.#state = state;
    this.#tables = store;
    this.#rows = new Rows(store);
  }

  get count(): number {
    return this.#known.size;
  }

  /** The approximate memory of all scripts, in bytes. */
  get bytes(): number {
    return this.#loadedBytes + this.#evaluatedBytes;
  }

  all(): Iterable<readonly [name: string, script: { readonly isLoaded: boolean }]> {
    return this.#known;
  }

  has(name: string): boolean {
    return this.#known.has(name);
  }

  /** Returns the length of a script's source, or 0 if it is not cached. */
  bytesOf(name: string): number {
    return this.#known.get(name)?.bytes ?? 0;
  }

  /** Returns the source of the script with this SHA-1 digest, or undefined if it is not cached. */
  textOf(name: string, lengthMax: number = Number.POSITIVE_INFINITY): string | undefined {
    if (!this.#known.has(name)) return undefined;
    this.#rows.seek(tables.scripts, keyOf(name));
    const { bytes, from, to } = this.#rows.readValue(found);
    return bytes.toString("latin1", from + headBytes, Math.min(to, from + headBytes + lengthMax));
  }

  /** Whether SCRIPT LOAD may keep another script of this length permanently. */
  canLoad(bytes: number): boolean {
    return this.#loadedBytes + bytes + overheadBytes <= this.#state.limits.scriptsBytesMax;
  }

  /** Adds a script, or records its use. `isLoaded` is true for SCRIPT LOAD. */
  add(name: string, text: string, isLoaded: boolean): void {
    const known = this.#known.get(name);
    if (known !== undefined && (known.isLoaded || !isLoaded)) {
      this.use(name);
      return;
    }
    if (known !== undefined) this.#remove(name, known);
    this.#index(name, { bytes: text.length, isLoaded, usedAt: ++this.#lastUse });
    this.#write(name, text);
    while (
      this.#evaluated.size > limits.scriptsEvaluatedMax ||
      this.#evaluatedBytes > limits.scriptsEvaluatedBytesMax
    ) {
      const [oldest, script] = this.#evaluated.entries().next().value!;
      if (oldest === name) break;
      this.#remove(oldest, script);
      this.evicted++;
    }
  }

  /**
   * Records a use of a script. Its LRU position is updated only if it is close to eviction, so that repeated
   * use does not change the replicated state.
   */
  use(name: string): void {
    const script = this.#evaluated.get(name);
    if (script === undefined || this.#lastUse - script.usedAt <= limits.scriptsEvaluatedMax / 2) return;
    const text = this.textOf(name)!;
    this.#evaluated.delete(name);
    this.#evaluated.set(name, script);
    script.usedAt = ++this.#lastUse;
    this.#write(name, text);
  }

  flush(): void {
    for (const [name, script] of this.#known) this.#remove(name, script);
    this.#lastUse = 0;
  }

  /** Rebuilds the maps from the rows, after a snapshot was loaded or a transaction undone. */
  reload(): void {
    this.#known.clear();
    this.#evaluated.clear();
    this.#evaluatedBytes = 0;
    this.#loadedBytes = 0;
    this.#lastUse = 0;
    const scripts: [string, KnownScript][] = [];
    const rows = this.#rows;
    for (rows.seek(tables.scripts, row.clear()); rows.isAt(tables.scripts); rows.next()) {
      const name = rows.readKey(found).copy().toString("hex");
      const { bytes, from, length } = rows.readValue(found);
      const isLoaded = bytes[from + 6] === 1;
      scripts.push([name, { bytes: length - headBytes, isLoaded, usedAt: readNumber(found, 0) }]);
    }
    scripts.sort(([, a], [, b]) => a.usedAt - b.usedAt);
    for (const [name, script] of scripts) this.#index(name, script);
    this.#lastUse = scripts.at(-1)?.[1].usedAt ?? 0;
  }

  #index(name: string, script: KnownScript): void {
    this.#known.set(name, script);
    if (script.isLoaded) this.#loadedBytes += script.bytes + overheadBytes;
    else {
      this.#evaluated.set(name, script);
      this.#evaluatedBytes += script.bytes;
    }
  }

  #remove(name: string, { isLoaded, bytes }: KnownScript): void {
    this.#known.delete(name);
    this.#tables.delete(tables.scripts, keyOf(name));
    if (isLoaded) this.#loadedBytes -= bytes + overheadBytes;
    else {
      this.#evaluated.delete(name);
      this.#evaluatedBytes -= bytes;
    }
  }

  #write(name: string, text: string): void {
    const { usedAt, isLoaded } = this.#known.get(name)!;
    const bytes = Buffer.from(text, "latin1");
    value.clear().number(usedAt).byte(Number(isLoaded)).rest(bytes, 0, bytes.length);
    this.#tables.set(tables.scripts, keyOf(name), value);
  }
}

function keyOf(name: string): RowKey {
  const hash = Buffer.from(name, "hex");
  return row.clear().rest(hash, 0, hash.length);
}

const headBytes = 7;
/** Bytes of overhead that each script from SCRIPT LOAD counts toward the size limit. */
const overheadBytes = 256;
const row: RowKey = new RowKey();
const value: RowKey = new RowKey();
const found: Span = new Span();
