import { limits } from "../../base/limits.ts";
import type { ReplyWriter } from "../../protocol/reply-writer.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import { bytesOf, keyLength, keyStart } from "../storage/memory/record.ts";
import { ScriptMessages } from "./scripts/script-messages.ts";

/** Tells a listener about a change of a key, or of a whole database. */
export interface Change {
  readonly db: number;
  /** Undefined where the change concerns all keys of the database: FLUSHDB, SWAPDB, and "replaced". */
  readonly key: Buffer | undefined;
  /**
   * What happened, in the words of Redis' keyspace notifications: "set", "append", "expire", "del", "expired" … Only
   * "replaced" is no word of Redis: see Changes.replaced.
   */
  readonly event: string;
  /** Whether the key was absent before the change. */
  readonly isNew: boolean;
  /** Whether the key is absent after the change. */
  readonly isRemoval: boolean;
  /** The revision of the write or transaction. All its changes have the same one. */
  readonly revision: number;
}

/**
 * Called once per revision with all its changes in order, after the engine has carried them out. `by` gets the reply to the command
 * that has made them; undefined: no command has, such as where keys expire.
 */
export type ChangeListener = (changes: readonly Change[], by: ReplyWriter | undefined) => void;

/** A command wanted to read a key that is absent. */
export interface Miss {
  readonly db: number;
  readonly key: Buffer;
  /** All members have carried out the command, as a part of a transaction; else this one alone. */
  readonly isShared: boolean;
}

/** The event names of one command: for keys that the command sets, and for keys that it removes. */
export interface ChangeNames {
  readonly set: string;
  readonly removed: string;
}

/**
 * Tells listeners what changes in the engine. Without a listener, a change costs one look at `isHeard`; with one, an
 * object for each key that changes.
 *
 *     handler ──► Keyspace ──► set, removed … ──► pending ──► flush, with the revision ──► listeners
 *                                                    └─ drop, where a transaction is undone
 */
export class Changes {
  /** Whether there is a listener. The engine and the keyspaces report changes only then. */
  isHeard = false;
  /** Called for each key that a command wanted to read and did not find. */
  onMiss: ((miss: Miss) => void) | undefined;
  /**
   * The entry that is being applied was in this member's log when it started, so the member may have applied it before. What is told
   * once, such as a message, is not told of such an entry.
   */
  isRepeated = false;
  /** What scripts and transactions publish. */
  readonly messages: ScriptMessages = new ScriptMessages(() => this.#pending.length);
  readonly #listeners: Set<ChangeListener> = new Set();
  #pending: Omit<Change, "revision">[] = [];
  #names: ChangeNames = { set: "set", removed: usualRemoval };

  /** Calls `listener` with all changes from now on. Returns a function that ends this. */
  listen(listener: ChangeListener): () => void {
    this.#listeners.add(listener);
    this.isHeard = true;
    return () => {
      this.#listeners.delete(listener);
      this.isHeard = this.#listeners.size > 0;
    };
  }

  /** Sets the event names for the changes that follow. The engine calls this before each command. */
  namedBy(names: ChangeNames): void {
    this.#names = names;
  }

  /** Reports that a record gets another value or another deadline, or that it is new. */
  set(keyspace: Keyspace, handle: number, isNew: boolean): void {
    this.#pending.push({ ...changeOf(keyspace, handle, this.#names.set, false), isNew });
  }

  /** Reports one more event for the key that was set last: Redis sends "expire" after "set" where SET also sets a deadline. */
  also(event: string): void {
    const last = this.#pending.at(-1);
    if (last !== undefined) this.#pending.push({ ...last, event, isNew: false });
  }

  /** Reports a record that is about to be removed: while it still has its key. */
  removed(keyspace: Keyspace, handle: number): void {
    const event = keyspace.isLive(handle) ? this.#names.removed : expiry;
    const change = changeOf(keyspace, handle, event, true);
    // RENAME and MOVE write the new key first, but Redis reports the old key first.
    const isMove = event === "rename_from" || event === "move_from";
    this.#pending.splice(isMove ? -1 : this.#pending.length, 0, change);
  }

  /** Reports a change of all keys of a database. */
  database(db: number, event: string, isRemoval: boolean): void {
    this.#pending.push({ db, key: undefined, event, isNew: false, isRemoval });
  }

  /**
   * Reports to listeners that a leader's snapshot has taken the place of all data, with one change "replaced" for each
   * database. Any key may have changed, and the changes of the revisions since the last report are not told.
   */
  replaced(revision: number): void {
    if (!this.isHeard) return;
    for (let db = 0; db < limits.databases; db++) this.database(db, "replaced", false);
    this.flush(revision);
  }

  /** Hands the changes of a finished write or transaction to all listeners. */
  flush(revision: number, by?: ReplyWriter): void {
    if (this.#pending.length === 0) return;
    const changes = this.#pending.map((change) => ({ ...change, revision }));
    this.#pending = [];
    for (const listener of this.#listeners) listener(changes, by);
  }

  /** Forgets the changes of a transaction that was undone. */
  drop(): void {
    this.#pending = [];
  }
}

/** The event for a key that was removed because memory was full. */
export const eviction = "evicted";
/** The event for a key whose time is over, or that of its lease. */
export const expiry = "expired";
/** The event for a removed key, unless its command names another one: RENAME and MOVE do. */
export const usualRemoval = "del";

function changeOf(
  keyspace: Keyspace,
  handle: number,
  event: string,
  isRemoval: boolean,
): Omit<Change, "revision"> {
  const { arena, db } = keyspace;
  const start = keyStart(arena, handle);
  // Copy the key: another record may stand in this place when listeners look at it.
  const key = Buffer.from(bytesOf(arena, handle).subarray(start, start + keyLength(arena, handle)));
  return { db, key, event, isNew: false, isRemoval };
}
