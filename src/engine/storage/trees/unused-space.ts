import { pageBytes } from "../memory/pages.ts";
import { firstByte } from "../memory/record.ts";

/**
 * Records the unused space in tree nodes that have become shorter and wait to move to a smaller slot, so that it need not
 * count as data meanwhile. It takes 4 KiB for each page with such nodes.
 */
export class UnusedSpace {
  /** The sum over all nodes. */
  bytes = 0;
  /** By page number, the unused space of the node that starts in each 256 bytes of the page, in units of 8 bytes. */
  #pages: (Uint8Array | undefined)[] = [];

  /** Sets the unused bytes of a node. Slots that are too small to have an entry of their own are ignored. */
  set(handle: number, capacity: number, bytes: number): void {
    if (capacity < entryBytes) return;
    this.#pages[handle >>> 17] ??= new Uint8Array(entriesPerPage);
    const page = this.#pages[handle >>> 17]!;
    const units = Math.min(bytes >>> 3, 0xff);
    this.bytes += 8 * (units - page[entryOf(handle)]!);
    page[entryOf(handle)] = units;
  }

  /** Must be called when a node is freed. */
  delete(handle: number): void {
    const page = this.bytes === 0 ? undefined : this.#pages[handle >>> 17];
    if (page === undefined) return;
    this.bytes -= 8 * page[entryOf(handle)]!;
    page[entryOf(handle)] = 0;
  }

  clear(): void {
    this.bytes = 0;
    this.#pages = [];
  }
}

function entryOf(handle: number): number {
  return Math.floor(firstByte(handle) / entryBytes);
}

const entryBytes = 256;
const entriesPerPage = pageBytes / entryBytes;
