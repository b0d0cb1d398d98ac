import { type Tables, tables } from "../tables/tables.ts";
import { TextRows } from "../tables/text-rows.ts";
import { DatabaseGrowth } from "./database-growth.ts";

/**
 * Enforces maxmemory for scripts, copies (COPY, SUNIONSTORE …), Bloom filters and XREADGROUP commands that are already in the log.
 * Memory use differs between members, so all of them keep a running total of the bytes that these have added
 * (types/added-bytes.ts). A proposer adds its free memory to the total that it has applied, and logs the sum
 * as a limit. That covers the entries in flight of all members.
 */
export class GrowthLimit {
  /** The running total. It changes only when a transaction commits, so none is rejected halfway. */
  totalBytes = 0;
  /** Whether the current log entry has limits. Otherwise its commands are not measured. */
  isOn = false;
  /** The net growth caused by copies in the current log entry, while `isOn`. */
  copiedBytes = 0;
  /** Returns the bytes that `admitLayers` allows without a logged limit. Only a store that has no log may set it. */
  localRoom: () => number = () => Number.POSITIVE_INFINITY;
  readonly databases: DatabaseGrowth;
  #uncommittedBytes = 0;
  #softBytes = 0;
  #hardBytes = 0;
  #layerBytes = 0;
  #unmeasuredBytes = 0;
  readonly #rows: TextRows;
  readonly #onGrowth: () => void;

  /** `onGrowth` is called when a commit has changed `totalBytes`. */
  constructor(store: Tables, onGrowth: () => void) {
    this.#onGrowth = onGrowth;
    this.#rows = new TextRows(store, tables.scriptGrowth);
    this.databases = new DatabaseGrowth(this.#rows);
  }

  /** Sets the limits on `totalBytes` until the next log entry. `layerBytes` is that for Bloom filters. */
  set(softBytes: number, hardBytes: number, layerBytes: number): void {
    if (!this.isOn) this.copiedBytes = 0;
    this.isOn = true;
    this.#softBytes = softBytes;
    this.#hardBytes = hardBytes;
    this.#layerBytes = layerBytes;
  }

  /** Whether the soft limit is exceeded, so that scripts run as they do above maxmemory. */
  get isFull(): boolean {
    return this.totalBytes > this.#softBytes;
  }

  /**
   * Returns whether new layers of a Bloom filter fit, and if so, counts them. Unless `isCounted`, they count only until their
   * script or transaction ends: a script is measured as a whole, and a store without a log measures its memory.
   */
  admitLayers(bytes: number, isCounted: boolean): boolean {
    const roomBytes = this.isOn
      ? this.#layerBytes - this.totalBytes - this.#uncommittedBytes
      : this.localRoom();
    if (this.#unmeasuredBytes + bytes > roomBytes) return false;
    if (isCounted) this.addCopy(bytes);
    else this.#unmeasuredBytes += bytes;
    return true;
  }

  /** Counts the net growth of a script or XREADGROUP. Returns false if a script must be rolled back because of the hard limit. */
  add(bytes: number): boolean {
    this.#unmeasuredBytes = 0;
    this.#uncommittedBytes += bytes;
    return bytes <= 0 || this.totalBytes <= this.#hardBytes;
  }

  /** Whether the hard limit is exceeded, so that even the consumers of a stream are rejected. */
  get isExhausted(): boolean {
    return this.totalBytes > this.#hardBytes;
  }

  /** Whether either limit is exceeded, so that copies are rejected. */
  get isExceeded(): boolean {
    return this.isFull || this.isExhausted;
  }

  /** Counts the net growth of a copy or a deletion. Freed memory only offsets the copies of the same log entry. */
  addCopy(bytes: number): void {
    const counted = Math.max(bytes, -this.copiedBytes);
    this.copiedBytes += counted;
    this.#uncommittedBytes += counted;
  }

  commit(): void {
    this.databases.commit();
    this.#unmeasuredBytes = 0;
    if (this.#uncommittedBytes === 0) return;
    this.totalBytes += this.#uncommittedBytes;
    this.#uncommittedBytes = 0;
    this.#rows.set("", `${this.totalBytes}`);
    this.#onGrowth();
  }

  undo(): void {
    this.databases.undo();
    this.#unmeasuredBytes = 0;
    this.#uncommittedBytes = 0;
  }

  reload(): void {
    this.databases.reload();
    this.totalBytes = Number(this.#rows.get(""));
  }
}

export const overGrowthLimit =
  "OOM concurrent scripts have stored more than fits into 'maxmemory': this one has changed nothing. Try again, or send fewer at once";
export const overCopyLimit =
  "OOM concurrent commands have stored more than fits into 'maxmemory': this one has changed nothing. Try again, or send fewer at once";
export const overMaxmemory = "OOM command not allowed when used memory > 'maxmemory'.";

/** Whether an error is one of those above, or that of a full database. */
export function isOverLimit(error: string): boolean {
  return error.startsWith("OOM concurrent ") || error.startsWith("OOM command not allowed ");
}
