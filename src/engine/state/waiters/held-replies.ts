import { Span } from "../../storage/trees/item.ts";
import { RowKey } from "../tables/row-key.ts";
import { Rows, type Tables, tables } from "../tables/tables.ts";
import { ReplyCursor } from "./reply-cursor.ts";
import type { Waiter } from "./waiter.ts";
import type { Served } from "./waiter-state.ts";

/** A blocked command that was executed, and whose reply has not been sent. */
export interface HeldCommand {
  readonly revision: number;
  /** The argument indexes of the keys that served it. */
  readonly keys: readonly number[];
  readonly reply: ReplyCursor;
  /** See `Blocking.checkpoint`. */
  readonly checkpoint: Buffer;
}

/** Maximum size of a row. A reply can be larger than a tree node or a snapshot frame. */
const partBytesMax = 65_536;

/**
 * The RESP3 replies of served waiters whose clients are not confirmed yet. The key of a row is the waiter's ID and a
 * part number. Part 0 is the result of `Blocking.checkpoint`, if any, and the reply starts at part 1.
 */
export class HeldReplies {
  /** The total size of all rows' values. */
  bytes = 0;
  readonly #tables: Tables;
  readonly #rows: Rows;

  constructor(store: Tables) {
    this.#tables = store;
    this.#rows = new Rows(store);
  }

  add(id: number, reply: Buffer, checkpoint: Buffer | undefined): void {
    if (checkpoint !== undefined) this.#addPart(id, 0, checkpoint);
    for (let at = 0, part = 1; at < reply.length; at += partBytesMax, part++)
      this.#addPart(id, part, reply.subarray(at, at + partBytesMax));
  }

  #addPart(id: number, part: number, bytes: Buffer): void {
    this.#tables.set(tables.heldReplies, keyOf(id, part), value.clear().rest(bytes, 0, bytes.length));
    this.bytes += bytes.length;
  }

  replyOf(id: number): ReplyCursor {
    const parts: Buffer[] = [];
    while (this.#find(id, parts.length + 1)) parts.push(found.bytes.subarray(found.from, found.to));
    return new ReplyCursor(Buffer.concat(parts));
  }

  commandOf({ id, state: { revision, keys } }: Waiter<Served>): HeldCommand {
    const checkpoint = this.#find(id, 0) ? found.copy() : Buffer.alloc(0);
    return { revision, keys, reply: this.replyOf(id), checkpoint };
  }

  remove(id: number): void {
    for (let part = this.#find(id, 0) ? 0 : 1; this.#find(id, part); part++) {
      this.bytes -= found.length;
      this.#tables.delete(tables.heldReplies, keyOf(id, part));
    }
  }

  /** Rebuilds `bytes` from the rows. */
  reload(): void {
    const rows = this.#rows;
    this.bytes = 0;
    for (rows.seek(tables.heldReplies, key.clear()); rows.isAt(tables.heldReplies); rows.next())
      this.bytes += rows.readValue(found).length;
  }

  /** Reads a part into `found`. Returns false if there is none. */
  #find(id: number, part: number): boolean {
    if (!this.#rows.seek(tables.heldReplies, keyOf(id, part))) return false;
    this.#rows.readValue(found);
    return true;
  }
}

function keyOf(id: number, part: number): RowKey {
  return key.clear().number(id).number(part);
}

const key: RowKey = new RowKey();
const value: RowKey = new RowKey();
const found: Span = new Span();
