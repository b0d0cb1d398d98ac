import type { Change } from "../engine/state/changes.ts";
import { keySlot } from "../protocol/key-slot.ts";
import { NameMap } from "../pubsub/name-map.ts";
import type { Store } from "../replica/contract.ts";

/** A key that a connection watches, and the revision that EXEC requires it to have. */
export interface WatchedKey {
  readonly db: number;
  readonly key: Buffer;
  revision: number;
}

/**
 * The watched keys that did not exist at WATCH. Such a key has revision 0, and has it again after it was created
 * and deleted, although the client may have read it in between. When this member applies its creation, the watch
 * therefore gets a revision that no key has.
 */
export class MissingKeys {
  readonly #store: Pick<Store, "events" | "hasKey" | "shard">;
  readonly #byName = new NameMap<Set<WatchedKey>>();
  /** Defined only while there are keys, because a listener slows down every write. */
  #stopListening: (() => void) | undefined;
  /** The slots that the shard served and was moving when it last reported a change. */
  #slots = "";

  constructor(store: Pick<Store, "events" | "hasKey" | "shard">) {
    this.#store = store;
    store.shard.listen(() => this.#invalidateMoving());
  }

  /** `name` lets the caller share its string for the key. */
  add(watched: WatchedKey, name: string = nameOf(watched.db, watched.key)): void {
    this.#byName.set(name, (this.#byName.get(name) ?? new Set()).add(watched));
    this.#stopListening ??= this.#store.events.listen((changes) => this.#changed(changes));
  }

  delete(watched: WatchedKey): void {
    const name = nameOf(watched.db, watched.key);
    const watches = this.#byName.get(name);
    if (watches?.delete(watched) && watches.size === 0) this.#byName.delete(name);
    if (this.#byName.size > 0) return;
    this.#stopListening?.();
    this.#stopListening = undefined;
  }

  #changed(changes: readonly Change[]): void {
    let swapped: Set<number> | undefined;
    for (const { db, key, event, isNew } of changes) {
      if (isNew) this.#invalidate(this.#byName.get(nameOf(db, key!)) ?? []);
      // A snapshot skips changes, so any key may have existed.
      else if (event === "replaced") for (const watches of this.#byName.values()) this.#invalidate(watches);
      else if (event === "swapdb") swapped = (swapped ?? new Set<number>()).add(db);
    }
    if (swapped !== undefined) this.#invalidateExisting(swapped);
  }

  /** SWAPDB creates keys without naming them. */
  #invalidateExisting(databases: ReadonlySet<number>): void {
    for (const watches of this.#byName.values()) {
      const [first] = watches;
      if (databases.has(first!.db) && this.#store.hasKey(first!.db, first!.key)) this.#invalidate(watches);
    }
  }

  /** Invalidates the watches of keys that move to another shard, whose changes this member will not see. */
  #invalidateMoving(): void {
    const { shard } = this.#store;
    const { first, last, split } = shard.ownership;
    const slots = `${first} ${last} ${split?.first}`;
    if (slots === this.#slots) return;
    this.#slots = slots;
    for (const watches of this.#byName.values()) {
      const [watched] = watches;
      if (!shard.isStable(watched!.db === 0 ? keySlot(watched!.key) : 0)) this.#invalidate(watches);
    }
  }

  #invalidate(watches: Iterable<WatchedKey>): void {
    for (const watched of watches) {
      watched.revision = Number.MAX_SAFE_INTEGER;
      this.delete(watched);
    }
  }
}

/** Returns a string that identifies a key among those of all databases. */
export function nameOf(db: number, key: Buffer): string {
  return `${db} ${key.toString("latin1")}`;
}
