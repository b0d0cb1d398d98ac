import type { SnapshotStore } from "../../log/snapshots/snapshots.ts";
import type { Wal } from "../../log/wal/wal.ts";
import type { Configuration } from "../../raft/configuration.ts";
import type { Load } from "../../raft/raft.ts";
import type { Entry, LogIndex, LogView, NodeId, Snapshot, Term } from "../../raft/types.ts";

/**
 * Presents the log and the newest snapshot to the Raft core (raft/README.md, duty 4). Only recent entries are
 * in memory. Older ones are read from disk for a lagging member, one message at a time:
 *
 *     snapshot │ firstIndex … on disk only … │ … in memory … lastIndex
 *                └ loaded for one member ┘
 */
export class StoredLog implements LogView {
  readonly #log: Wal;
  readonly #store: SnapshotStore;
  /** The initial cluster membership, used until the log or a snapshot contains a configuration. */
  readonly #first: Configuration;
  readonly #loaded = new Map<NodeId, readonly Entry[]>();
  #snapshot: Snapshot | undefined;
  /** Index of the last entry that must not be sent, such as one skipped by `kvorum skip`; 0 if there is none. */
  #lastWithheld: LogIndex;

  constructor(log: Wal, store: SnapshotStore, first: Configuration, lastSkipped: LogIndex = 0) {
    this.#lastWithheld = lastSkipped;
    this.#log = log;
    this.#store = store;
    this.#first = first;
  }

  /**
   * The first index that may be sent to other members. An entry with a skipped command, or in a damaged
   * segment, counts as compacted once a snapshot covers it. A member that lacks the entry then receives the
   * snapshot, so it does not need to know what to skip.
   */
  get firstIndex(): LogIndex {
    const { firstIndex, damagedIndex, unreadableIndex } = this.#log;
    const afterDamage = Math.max(this.#firstAfter(damagedIndex), this.#firstAfter(unreadableIndex));
    return Math.max(firstIndex, this.#firstAfter(this.#lastWithheld), afterDamage);
  }

  /**
   * Returns the index after an unsendable entry if the snapshot covers it. Returns 0 otherwise, or if `index`
   * is 0.
   */
  #firstAfter(index: LogIndex): LogIndex {
    return index > 0 && this.snapshot.index >= index ? index + 1 : 0;
  }

  withholdFirstEntry(): void {
    this.#lastWithheld ||= 1;
  }

  get lastIndex(): LogIndex {
    return this.#log.lastIndex;
  }

  get snapshot(): Snapshot {
    const newest = this.#store.newest();
    const { index, term, configuration = this.#first } = newest ?? { index: 0, term: 0 };
    if (this.#snapshot?.index !== index) this.#snapshot = { index, term, configuration };
    return this.#snapshot!;
  }

  termOf(index: LogIndex): Term | undefined {
    if (index === this.snapshot.index) return this.snapshot.term;
    return this.#log.termOf(index);
  }

  entries(from: LogIndex, bytesMax: number): readonly Entry[] | undefined {
    const cached = this.#log.cached(from, bytesMax);
    if (cached !== undefined) return cached;
    for (const entries of this.#loaded.values()) {
      if (entries[0]?.index === from) return this.#validPrefix(entries);
    }
    return undefined;
  }

  /** Reads entries from the disk for one member. Resolves when `entries` returns them, or when the log no longer has them. */
  async load({ to, from, bytesMax }: Load): Promise<void> {
    this.#loaded.set(to, await this.#log.read(from, bytesMax));
  }

  /** Drops the entries that were loaded for a member. */
  forget(id: NodeId): void {
    this.#loaded.delete(id);
  }

  /** Returns the loaded entries up to the first one that has since been overwritten in the log. */
  #validPrefix(entries: readonly Entry[]): readonly Entry[] | undefined {
    const replaced = entries.findIndex(({ index, term }) => this.#log.termOf(index) !== term);
    if (replaced < 0) return entries;
    return replaced === 0 ? undefined : entries.slice(0, replaced);
  }
}
