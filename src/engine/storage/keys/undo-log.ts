import { emptyList } from "../../../base/emptied.ts";
import { deadlineOf, modifiedOf } from "../memory/record.ts";
import type { ApplyContext } from "./apply-context.ts";
import { EditedRecord } from "./edits.ts";
import type { RecordStore } from "./record-store.ts";

/** The keyspace of an undo log. */
interface Owner {
  readonly context: ApplyContext;
  hasUncommitted: boolean;
}

/**
 * The undo log of the running transaction for one keyspace. A replaced or removed record leaves the index but
 * keeps its memory. `commit` frees that memory; `undo` removes the records that the transaction wrote and
 * restores the old ones.
 *
 * A document is instead edited in place, and the log keeps the deltas. If its record then leaves the index, the log
 * reverts it, and keeps it like any other old record.
 */
export class UndoLog {
  readonly #store: RecordStore;
  readonly #owner: Owner;
  readonly #context: ApplyContext;
  /** Handles of the old records that the transaction has replaced or removed. */
  readonly #replaced: number[] = [];
  /** Hashes of the keys that the transaction has added. */
  readonly #added: number[] = [];
  /** The linked records that the transaction has edited in place, by handle. */
  readonly #edited = new Map<number, EditedRecord>();

  constructor(store: RecordStore, owner: Owner) {
    this.#store = store;
    this.#owner = owner;
    this.#context = owner.context;
  }

  get length(): number {
    return this.#replaced.length + this.#added.length + this.#edited.size;
  }

  /** Whether a transaction is running, and has not written a record yet. */
  isUnchanged(handle: number): boolean {
    const context = this.#context;
    return context.isUndoable && modifiedOf(this.#store.arena, handle) !== context.revision;
  }

  /** Whether a record must not be overwritten, because a rollback needs it. */
  mustKeep(handle: number): boolean {
    return this.#context.isUndoable && (this.isUnchanged(handle) || this.#edited.has(handle));
  }

  /**
   * Logs an edit in place that `delta` reverts, and after which the value has `size` bytes. Returns undefined if it logs
   * nothing, because no rollback needs the record, or a copy takes less memory than its deltas.
   */
  edit(handle: number, delta: Buffer, size: number): EditedRecord | undefined {
    if (!this.mustKeep(handle)) return undefined;
    const edited = this.#edited.get(handle) ?? new EditedRecord(this.#store.arena, handle);
    if (edited.deltas.bytes + delta.length > Math.min(edited.size, size)) return undefined;
    edited.deltas.push(delta);
    this.#edited.set(handle, edited);
    this.#owner.hasUncommitted = true;
    return edited;
  }

  /** Frees the slot of an edited record that has moved to `next`. */
  moved(handle: number, next: number): void {
    this.#edited.set(next, this.#edited.get(handle)!);
    this.#edited.delete(handle);
    this.#store.arena.free(handle);
  }

  /** Records that the transaction has added a key with this hash. */
  added(hash: number): void {
    this.#added.push(hash);
    this.#owner.hasUncommitted = true;
  }

  /** Frees a record that has left the index, or keeps it until the running transaction ends. */
  release(handle: number): void {
    if (this.mustKeep(handle)) {
      this.#edited.get(handle)?.revert(this.#store.arena, handle);
      this.#edited.delete(handle);
      this.#replaced.push(handle);
      this.#owner.hasUncommitted = true;
    } else this.#store.arena.free(handle);
  }

  /** Frees the old records, after passing each to `save` if that is given. */
  commit(save: ((handle: number) => void) | undefined): void {
    if (this.length === 0) return;
    for (const handle of this.#replaced) {
      save?.(handle);
      this.#store.arena.free(handle);
    }
    this.clear();
  }

  /** Removes the records that the transaction wrote, and calls `restore` to put each old record back. */
  undo(restore: (hash: number, handle: number, deadline: number) => void): void {
    const { arena, finder } = this.#store;
    const { revision } = this.#context;
    for (const handle of this.#edited.keys()) {
      this.#store.unlink(finder.hashOf(handle), handle);
      this.release(handle);
    }
    const replaced = this.#replaced.splice(0);
    const removeWritten = (hash: number): void => {
      for (
        let handle = finder.writtenAt(hash, revision);
        handle !== 0;
        handle = finder.writtenAt(hash, revision)
      ) {
        this.#store.unlink(hash, handle);
        arena.free(handle);
      }
    };
    for (const hash of this.#added) removeWritten(hash);
    for (const handle of replaced) removeWritten(finder.hashOf(handle));
    for (const handle of replaced) restore(finder.hashOf(handle), handle, deadlineOf(arena, handle));
    this.clear();
  }

  clear(): void {
    emptyList(this.#replaced);
    emptyList(this.#added);
    if (this.#edited.size > 0) this.#edited.clear();
  }
}
