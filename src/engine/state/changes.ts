import { limits } from "../../base/limits.ts";
import { noteAllocation } from "../../base/memory/allocations.ts";
import type { ReplyWriter } from "../../protocol/reply-writer.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import { bytesOf, keyLength, keyStart } from "../storage/memory/record.ts";
import { valueTypeOf } from "../types/index.ts";
import { PackedChanges } from "./packed-changes.ts";
import { ScriptMessages } from "./scripts/script-messages.ts";

/** A change of a key or of a whole database, as a listener receives it. */
export interface Change {
  readonly db: number;
  /**
   * The changed key; undefined if the change affects the whole database (FLUSHDB, SWAPDB, or the "replaced"
   * event).
   */
  readonly key: Buffer | undefined;
  /**
   * The event name, as in Redis' keyspace notifications: "set", "append", "expire", "del", "expired" … The
   * exception is "replaced", which means that the leader's snapshot has replaced all data.
   */
  readonly event: string;
  /** Whether the key was absent before the change. */
  readonly isNew: boolean;
  /** The type of the previous value, as TYPE names it, if an existing key was written. */
  readonly oldType?: string | undefined;
  /** The type of the value that RENAME, COPY or RESTORE has stored. Other events imply their type. */
  readonly copiedType?: string;
  /** The revision of the write or transaction. All its changes have the same one. */
  readonly revision: number;
}

/**
 * Called once per revision with all its changes in order, after they are applied. `by` is the reply writer of
 * the command that made them, or undefined if no command did, as when keys expire. A revision with megabytes of changes
 * is delivered in consecutive calls: `first` is the index of `changes[0]` among its `total` changes.
 */
export type ChangeListener = (
  changes: readonly Change[],
  by: ReplyWriter | undefined,
  first: number,
  total: number,
) => void;

/** A change whose revision is assigned when it is delivered. A transaction may have millions, so they are not copied. */
type PendingChange = { -readonly [Field in keyof Change]: Change[Field] };

/** A keyspace miss: a read of a key that does not exist. */
export interface Miss {
  readonly db: number;
  readonly key: Buffer;
  /** True if all members executed the command, as part of a transaction; false if only this one did. */
  readonly isShared: boolean;
}

/** The event names of one command: for keys that the command sets, and for keys that it removes. */
export interface ChangeNames {
  readonly set: string;
  readonly removed: string;
}

/**
 * Notifies listeners of changed keys. Without listeners, a change costs only a check of `hasListeners`; with
 * listeners, it allocates one object per changed key. The flow of events:
 *
 *     handler ──► Keyspace ──► set, removed … ──► pending ──► flush, with the revision ──► listeners
 *                                                    └─ drop, if a transaction is undone
 */
export class Changes {
  /** Whether there is a listener. The engine and the keyspaces report changes only then. */
  hasListeners = false;
  /** Called for each key that a command wanted to read and did not find. */
  onMiss: ((miss: Miss) => void) | undefined;
  /** Called when the pending changes are discarded, because their transaction was rolled back. */
  onDrop: (() => void) | undefined;
  /** Called when FLUSHDB or FLUSHALL finds no keys, and therefore reports no change. */
  onEmptyFlush: (() => void) | undefined;
  /**
   * Whether the entry being applied was already in this member's log at startup, so that it may have been
   * applied before. One-time effects, such as Pub/Sub messages, are skipped for such an entry.
   */
  isRepeated = false;
  /** Whether this member has submitted the write that is being applied. Always true for a node with --memory. */
  isOwn = true;
  /** Pub/Sub messages from scripts and transactions, held until the commit. */
  readonly messages: ScriptMessages = new ScriptMessages(() => this.pendingCount);
  readonly #listeners: Set<ChangeListener> = new Set();
  #pending: PendingChange[] = [];
  /** The estimated memory of `#pending`. */
  #pendingBytes = 0;
  /** The changes before those in `#pending`, and their number. */
  readonly #packed: PackedChanges<PendingChange>[] = [];
  #packedCount = 0;
  #names: ChangeNames = { set: "set", removed: defaultRemovalEvent };

  /** Number of changes that the running write has made so far. */
  get pendingCount(): number {
    return this.#packedCount + this.#pending.length;
  }

  /** Calls `listener` with all changes from now on. Returns a function that removes it. */
  listen(listener: ChangeListener): () => void {
    this.#listeners.add(listener);
    this.hasListeners = true;
    return () => {
      this.#listeners.delete(listener);
      this.hasListeners = this.#listeners.size > 0;
      // The last listener can leave inside a transaction, as with UNWATCH. Its changes must not reach a later one.
      if (!this.hasListeners) this.#clear();
    };
  }

  /** Sets the event names for the changes that follow. The engine calls this before each command. */
  setEventNames(names: ChangeNames): void {
    this.#names = names;
  }

  /** Reports that a key was created, or that its value or deadline changes. */
  set(keyspace: Keyspace, handle: number, isNew: boolean): void {
    const oldType = isNew ? undefined : typeName(keyspace, handle);
    this.#add(changeOf(keyspace, handle, this.#names.set, isNew, oldType));
  }

  /** Reports that the key that was set last now holds a copied value, which may have any type. */
  copied(keyspace: Keyspace, handle: number): void {
    const last = this.#pending.at(-1);
    if (last !== undefined) last.copiedType = typeName(keyspace, handle);
  }

  /**
   * Reports another event for the key that was set last. For example, Redis sends "expire" after "set" if SET
   * has a TTL.
   */
  also(event: string): void {
    const last = this.#pending.at(-1);
    if (last !== undefined) this.#add({ ...last, event, isNew: false });
  }

  /** Reports a removal. Must be called before the record is freed, since it reads the key. */
  removed(keyspace: Keyspace, handle: number, isExpired: boolean): void {
    const event = isExpired ? expiry : this.#names.removed;
    const change = changeOf(keyspace, handle, event, false);
    // RENAME and MOVE write the new key first, but Redis reports the old key first.
    const isMove = event === "rename_from" || event === "move_from";
    if (isMove) this.#pending.splice(-1, 0, change);
    else this.#add(change);
  }

  /** Reports a change of all keys of a database. */
  database(db: number, event: string): void {
    this.#add({ db, key: undefined, event, isNew: false, revision: 0 });
  }

  /**
   * Reports that the leader's snapshot has replaced all data, with one "replaced" change per database. Any
   * key may have changed; the individual changes since the last report are not reported.
   */
  replaced(revision: number, databases: number = limits.databases): void {
    if (!this.hasListeners) return;
    for (let db = 0; db < databases; db++) this.database(db, "replaced");
    this.flush(revision);
  }

  /** Delivers the changes of a finished write or transaction to all listeners. */
  flush(revision: number, by?: ReplyWriter): void {
    if (this.#pending.length === 0) return;
    const changes = this.#pending;
    const total = this.pendingCount;
    const packed = this.#packedCount > 0 ? this.#packed.splice(0) : undefined;
    this.#clear();
    for (let first = 0; first < total;) {
      const batch = packed?.shift()?.unpack() ?? changes;
      if (batch !== changes) noteAllocation(batchBytes);
      for (const change of batch) change.revision = revision;
      for (const listener of this.#listeners) listener(batch, by, first, total);
      first += batch.length;
    }
  }

  /** Discards the pending changes of a transaction that was undone. */
  drop(): void {
    this.onDrop?.();
    this.#clear();
  }

  #add(change: PendingChange): void {
    if (this.#pendingBytes >= batchBytes) {
      noteAllocation(batchBytes);
      this.#packed.push(new PackedChanges(this.#pending));
      this.#packedCount += this.#pending.length;
      this.#pending = [];
      this.#pendingBytes = 0;
    }
    this.#pending.push(change);
    this.#pendingBytes += bytesPerChange + (change.key?.length ?? 0);
  }

  #clear(): void {
    this.#pending = [];
    this.#pendingBytes = 0;
    if (this.#packedCount > 0) this.#packed.length = 0;
    this.#packedCount = 0;
  }
}

/** The memory of a change as an object, excluding the bytes of its key. */
const bytesPerChange = 200;
/** The memory above which pending changes are packed. */
const batchBytes = 2 * 2 ** 20;

/** The event for a key whose TTL or lease has expired. */
export const expiry = "expired";
/** The default event for a removed key. RENAME and MOVE use their own events. */
export const defaultRemovalEvent = "del";

function changeOf(
  keyspace: Keyspace,
  handle: number,
  event: string,
  isNew: boolean,
  oldType?: string,
): PendingChange {
  const { arena, db } = keyspace;
  const start = keyStart(arena, handle);
  // Copy the key, since its slot may hold another record by the time listeners run.
  const key = Buffer.from(bytesOf(arena, handle).subarray(start, start + keyLength(arena, handle)));
  return { db, key, event, isNew, oldType, revision: 0 };
}

function typeName({ arena }: Keyspace, handle: number): string {
  return valueTypeOf(arena, handle).name;
}
