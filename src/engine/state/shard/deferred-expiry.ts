import { limits } from "../../../base/limits.ts";
import type { Keyspace } from "../../storage/keys/keyspace.ts";
import { deadlineOf } from "../../storage/memory/record.ts";
import { readKeyOf } from "../../storage/memory/record-key.ts";
import { mayHaveFieldTtls } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import { Rows, type Tables, tables } from "../tables/tables.ts";

/**
 * The imported keys of a merge whose TTL, or that of a field, has ended before this shard owns them. Only the
 * owner may expire a key: it reports the event, and its next update may refer to the elements of this copy.
 * Each such key has a row with its original deadline.
 */
export class DeferredExpiry {
  readonly #tables: Tables;
  readonly #rows: Rows;
  readonly #database: () => Keyspace;
  #count = 0;

  constructor(store: Tables, database: () => Keyspace) {
    this.#tables = store;
    this.#rows = new Rows(store);
    this.#database = database;
  }

  /** Whether no further key may be added, because `resume` would take too long. */
  get isFull(): boolean {
    return this.#count >= limits.mergeDeferredKeysMax;
  }

  /** Exempts a key and its fields from expiry. */
  add(handle: number): void {
    const keyspace = this.#database();
    const { arena } = keyspace;
    const deadline = deadlineOf(arena, handle);
    const value = new Span().set(Buffer.alloc(8), 0, 8);
    value.bytes.writeDoubleLE(deadline, 0);
    if (this.#tables.add(tables.deferredExpiry, readKeyOf(arena, handle, new Span()), value)) this.#count++;
    if (deadline !== 0) changeDeadline(keyspace, handle, limits.deadlineMsMax);
    if (mayHaveFieldTtls(arena, handle)) keyspace.expiring.leave(handle);
  }

  /** Lets a key expire again, if it is exempt. */
  resumeKey(key: Buffer): void {
    if (this.#count === 0) return;
    const row = new Span().set(key, 0, key.length);
    if (!this.#rows.seek(tables.deferredExpiry, row)) return;
    const deadline = this.#rows.readValue(new Span()).copy().readDoubleLE(0);
    this.#tables.delete(tables.deferredExpiry, row);
    this.#count--;
    const keyspace = this.#database();
    // If expiry was suspended, the cached time of the next one ignores all keys.
    keyspace.context.quietUntil = Number.NEGATIVE_INFINITY;
    const handle = keyspace.locate(key, 0, key.length);
    if (handle === 0) return;
    if (deadline !== 0) changeDeadline(keyspace, handle, deadline);
    if (mayHaveFieldTtls(keyspace.arena, handle)) keyspace.expiring.enter(handle);
  }

  resume(): void {
    for (const key of this.#keys()) this.resumeKey(key);
  }

  /** Removes the exempt hashes from the expiry index, to which loading a snapshot adds them. */
  reload(): void {
    const keyspace = this.#database();
    const keys = this.#keys();
    this.#count = keys.length;
    for (const key of keys) {
      const handle = keyspace.locate(key, 0, key.length);
      if (handle !== 0 && mayHaveFieldTtls(keyspace.arena, handle)) keyspace.expiring.leave(handle);
    }
  }

  #keys(): Buffer[] {
    const rows = this.#rows;
    const span = new Span();
    const keys: Buffer[] = [];
    for (rows.seek(tables.deferredExpiry, span); rows.isAt(tables.deferredExpiry); rows.next())
      keys.push(rows.readKey(span).copy());
    return keys;
  }
}

/** Changes a deadline without giving the key a new revision. */
function changeDeadline(keyspace: Keyspace, handle: number, deadline: number): void {
  keyspace.saver?.finishHash(keyspace.hashOf(handle));
  keyspace.deadlines.change(handle, deadline);
}
