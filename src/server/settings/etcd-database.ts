import { etcdDatabaseRow } from "../../engine/state/stored-settings.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Logger } from "../../platform/logger.ts";
import { ReplyError } from "../../protocol/reply.ts";
import type { Replica } from "../../replica/contract.ts";
import { WaitList } from "../../replica/hold.ts";
import { SettingReconciler } from "./setting-reconciler.ts";

export interface EtcdDatabaseParts {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly logger: Logger;
  /** The value of `--etcd-database` on this member. */
  readonly configured: number;
  /** Whether `configured` is only the default for a new cluster, and this member has joined an existing one. */
  readonly ignoresEtcdDatabase?: (() => boolean) | undefined;
}

/**
 * Proposes this member's `--etcd-database` to a cluster that has not selected a database yet. Unlike other cluster
 * settings, this one decides the results of log entries, so the stored value always wins over the configured one.
 */
export class EtcdDatabase {
  /**
   * Whether the cluster may still adopt the configured value. etcd requests then wait, because a single key in
   * database 0 would prevent that.
   */
  isPending: boolean;
  /** The clients that wait until the proposal has succeeded or failed. */
  readonly held: WaitList;
  readonly #parts: EtcdDatabaseParts;
  readonly #listeners: ((hasFailed: boolean) => void)[] = [];
  readonly #reconciler: SettingReconciler;
  /** The etcd database at the time of the last notification of the listeners. */
  #notified = 0;
  #loggedConflict: string | undefined;

  constructor(parts: EtcdDatabaseParts) {
    this.#parts = parts;
    const { replica, logger, configured } = parts;
    this.#reconciler = new SettingReconciler(replica, {
      command: () => (this.#isStored ? undefined : ["ETCD", "DATABASE", configured, "INITIAL"]),
      onReply: (reply) => {
        if (reply instanceof ReplyError) this.#notify(false, reply.message);
        else if (typeof reply === "number" && reply > 0) logger.error(adoptionWarning(configured, reply));
      },
    });
    this.isPending = configured !== 0;
    this.held = new WaitList(parts.clock, "etcdDatabase", (sinceMs) => replica.stallTimeout?.(sinceMs));
  }

  /** Explains why the configured value is not in effect; undefined if it is, or may still be. */
  get conflict(): string | undefined {
    const configured = this.#configured;
    const { etcdDatabase } = this.#parts.replica.store;
    if (configured === 0 || configured === etcdDatabase || !this.#isStored) return undefined;
    return (
      `etcd-database is ${configured} on this node, but the cluster serves etcd clients from database ${etcdDatabase}. ` +
      'Correct the setting, or see docs/guides/kubernetes.md, "Change the database".'
    );
  }

  /** Registers a listener for a change of the database, and for the success or failure of the proposal. */
  onChange(listener: (hasFailed: boolean) => void): void {
    this.#listeners.push(listener);
  }

  /** Proposes the configured value if necessary, and logs a conflict. The server calls this periodically. */
  tick(): void {
    const { replica, logger } = this.#parts;
    if (!replica.availability.hasData) return;
    const configured = this.#configured;
    if (configured === 0 && this.isPending) this.#notify(true, "");
    this.refresh();
    const { conflict } = this;
    if (conflict !== undefined && conflict !== this.#loggedConflict) logger.error(conflict);
    this.#loggedConflict = conflict;
    if (configured !== 0) this.#reconciler.reconcile();
  }

  /** Must be called when the stored settings may have changed. It can run while a log entry is being applied. */
  refresh(): void {
    const { etcdDatabase } = this.#parts.replica.store;
    if (etcdDatabase === this.#notified && !(this.isPending && this.#isStored)) return;
    this.#notified = etcdDatabase;
    this.#notify(this.#isStored, "");
  }

  get #configured(): number {
    return this.#parts.ignoresEtcdDatabase?.() ? 0 : this.#parts.configured;
  }

  get #isStored(): boolean {
    return this.#parts.replica.store.settings.get(etcdDatabaseRow) !== undefined;
  }

  /** Notifies in the next event loop iteration, since listeners must not submit commands while an entry is applied. */
  #notify(endsWaiting: boolean, error: string): void {
    this.#parts.clock.nextTurn(() => {
      if (endsWaiting) this.isPending = false;
      const hasFailed = this.isPending && error !== "";
      if (hasFailed) this.held.fail(error);
      else this.held.release();
      for (const listener of this.#listeners) listener(hasFailed);
    });
  }
}

function adoptionWarning(db: number, keys: number): string {
  return (
    `etcd-database has reserved database ${db}, which already has keys (${keys}). etcd clients can now read and change them, ` +
    "and FLUSHALL and eviction skip them. If they belong to a Redis application, move it to another database."
  );
}
