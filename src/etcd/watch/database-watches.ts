import { copyToKeep } from "../../base/memory/allocations.ts";
import type { ServerContext } from "../../server/context.ts";
import { noHistoryInShards } from "../../server/history-maintenance.ts";
import type {
  ChangeBatch,
  KeyRange,
  PartEncoder,
  Watch,
  WatchEnd,
  Watcher,
  Watches,
} from "../../watches/contract.ts";

type Server = Pick<ServerContext, "watches" | "watchMemory" | "replica" | "etcdDatabase">;

/**
 * Opens the watches of the etcd API in the database that the `etcd-database` setting selects, ignoring the
 * `db` of their ranges. If the setting changes, the watches end, and their clients resume in the new
 * database.
 */
export class DatabaseWatches implements Watches {
  readonly #server: Server;
  readonly #open = new Set<DatabaseWatch>();

  constructor(server: Server) {
    this.#server = server;
    server.etcdDatabase.onChange((hasFailed) => {
      for (const watch of [...this.#open]) watch.review(hasFailed);
    });
  }

  get memory(): Server["watchMemory"] {
    return this.#server.watchMemory;
  }

  get size(): number {
    return this.#open.size;
  }

  /** The reason why no watch can be opened; "" if there is none. */
  get refusal(): string {
    const { replica, etcdDatabase } = this.#server;
    const isSplit = replica.store.shard.isSharded && replica.store.etcdDatabase === 0;
    return isSplit && !etcdDatabase.isPending ? `etcdserver: ${noHistoryInShards}` : "";
  }

  watch(range: KeyRange, fromRevision: number, watcher: Watcher): Watch {
    const watch = new DatabaseWatch(this.#server, this.#open, range, fromRevision, watcher);
    this.#open.add(watch);
    if (!this.#server.etcdDatabase.isPending) watch.review(false);
    return watch;
  }
}

class DatabaseWatch implements Watch, Watcher {
  readonly #server: Server;
  readonly #open: Set<DatabaseWatch>;
  readonly #range: KeyRange;
  readonly #fromRevision: number;
  readonly #watcher: Watcher;
  /** The underlying watch; undefined until the cluster has selected a database. */
  #watch: Watch | undefined;
  #db = 0;

  constructor(
    server: Server,
    open: Set<DatabaseWatch>,
    range: KeyRange,
    fromRevision: number,
    watcher: Watcher,
  ) {
    this.#server = server;
    this.#open = open;
    this.#range = { db: range.db, from: copyToKeep(range.from), to: range.to && copyToKeep(range.to) };
    this.#fromRevision = fromRevision;
    this.#watcher = watcher;
  }

  get upTo(): number {
    return this.#isCurrent ? (this.#watch?.upTo ?? 0) : 0;
  }

  resume(): void {
    this.#watch?.resume();
  }

  close(): void {
    this.#open.delete(this);
    this.#watch?.close();
  }

  /** Starts the watch once the database is known. Ends it if the database has changed or cannot be selected. */
  review(hasSelectionFailed: boolean): void {
    const { isPending } = this.#server.etcdDatabase;
    if (!this.#open.has(this)) return;
    if (this.#watch === undefined && !isPending) this.#start();
    else if (this.#watch === undefined ? hasSelectionFailed : !this.#isCurrent) {
      this.close();
      this.#watcher.ended({ reason: "cut-off", next: this.#fromRevision });
    }
  }

  get #isCurrent(): boolean {
    return this.#db === this.#server.replica.store.etcdDatabase;
  }

  #start(): void {
    this.#db = this.#server.replica.store.etcdDatabase;
    this.#watch = this.#server.watches.watch({ ...this.#range, db: this.#db }, this.#fromRevision, this);
  }

  // Implementation of Watcher

  get encodePart(): PartEncoder | undefined {
    return this.#watcher.encodePart;
  }

  get ignoresPrevious(): boolean | undefined {
    return this.#watcher.ignoresPrevious;
  }

  begun(revision: number): void {
    this.#watcher.begun(revision);
  }

  changed(batch: ChangeBatch): boolean {
    return this.#isCurrent && this.#watcher.changed(batch);
  }

  postpones(): boolean {
    return this.#watcher.postpones?.() === true;
  }

  ended(end: WatchEnd): void {
    this.#open.delete(this);
    this.#watcher.ended(end);
  }
}
