import type { Clock } from "../platform/clock.ts";
import { ReplyError } from "../protocol/reply.ts";
import { Call, type CallArgument, encodeCall } from "../replica/caller.ts";
import { DONE, type Replica } from "../replica/contract.ts";
import { argumentsOf, type Compaction } from "../watches/history-limit.ts";

export const noHistoryInShards =
  "ERR watches cannot use database 0 of a sharded cluster: use one of the databases 1 to 15, which are not split (for etcd clients, set etcd-database)";

/**
 * Submits the commands that enable and trim a database's change history (earlier values of keys). A request
 * is ignored while another is in flight; callers repeat it periodically until it takes effect.
 */
export class HistoryMaintenance {
  readonly #replica: Replica;
  readonly #overdue: () => readonly Compaction[];
  #inFlight = 0;
  #isTrimScheduled = false;

  /** `overdue` returns the compactions that the limits of the history require. */
  constructor(replica: Replica, clock: Clock, overdue: () => readonly Compaction[]) {
    this.#replica = replica;
    this.#overdue = overdue;
    // Pipelined writes can add many megabytes between two periodic checks.
    replica.store.history.onGrowth(() => {
      if (this.#isTrimScheduled) return;
      this.#isTrimScheduled = true;
      clock.nextTurn(() => {
        this.#isTrimScheduled = false;
        this.trim();
      });
    });
  }

  /** Enables the history of `db`. Returns the error if the command is rejected immediately, otherwise "". */
  keep(db: number): string {
    // The engine would refuse this too, but only after the command has gone through the log.
    if (db === 0 && this.#replica.store.shard.isSharded) return noHistoryInShards;
    return this.#inFlight > 0 ? "" : this.#submit(db, ["etcd", "keep", ""]);
  }

  /** Compacts the histories that exceed their limits, if this member is the leader. */
  trim(): void {
    if (this.#inFlight > 0 || !this.#replica.leads) return;
    for (const each of this.#overdue()) this.#submit(each.db, ["kvorum", "forget", ...argumentsOf(each)]);
  }

  #submit(db: number, args: readonly CallArgument[]): string {
    let error = "";
    this.#inFlight++;
    const call = new Call(this.#replica, encodeCall(args), { db }, (reply) => {
      this.#inFlight--;
      if (reply instanceof ReplyError) error = reply.message;
    });
    return call.submit() === DONE ? error : "";
  }
}
