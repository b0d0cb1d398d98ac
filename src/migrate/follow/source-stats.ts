import { KvorumError } from "../../base/errors.ts";
import type { Databases } from "../cluster-keys.ts";
import { totalOf } from "../databases.ts";
import { databasesIn, infoField } from "../redis/info.ts";

/** The INFO replies of the tracked nodes at one time. They reveal what invalidations do not. */
export class SourceStats {
  readonly #infos: ReadonlyMap<string, string>;

  /** `infos` has the reply of each node by its address. */
  constructor(infos: ReadonlyMap<string, string>) {
    this.#infos = infos;
  }

  get databases(): Databases {
    return databasesIn([...this.#infos.values()]);
  }

  /** The number of keys that the source has removed by itself. */
  get expiredKeys(): number {
    return this.#sum(/^(?:expired|evicted)_keys:(\d+)/gm);
  }

  get expiredFields(): number {
    return this.#sum(/^expired_(?:subkeys|fields):(\d+)/gm);
  }

  /** Redis' count of changes by clients. It restarts whenever `lastSave` changes. */
  get changes(): number {
    return this.#sum(/^rdb_changes_since_last_save:(\d+)/gm);
  }

  /** kvorum's count of writes by clients, or undefined if a node does not report it. */
  get writes(): number | undefined {
    const isReported = [...this.#infos.values()].every((info) => info.includes("tracking_total_writes:"));
    return isReported ? this.#sum(/^tracking_total_writes:(\d+)/gm) : undefined;
  }

  get lastSave(): number {
    return this.#sum(/^rdb_(?:last_save_time|saves):(\d+)/gm);
  }

  /** The number of all commands. It decreases only with CONFIG RESETSTAT. */
  get commands(): number {
    return this.#sum(/^total_commands_processed:(\d+)/gm);
  }

  get swaps(): number {
    return this.#sum(/^cmdstat_swapdb:calls=(\d+)/gm);
  }

  /** The number of commands that may have changed a stream without an invalidation. */
  get streamCommands(): number {
    return this.#sum(/^cmdstat_x(?!info|pending|range|revrange|len|read:|add:)[^:]+:calls=(\d+)/gm);
  }

  /** Whether all nodes are the same processes as in `earlier`. */
  hasSameProcesses(earlier: SourceStats): boolean {
    return this.#processesNotIn(earlier).length === 0;
  }

  /**
   * Throws if a node has restarted and lost most of its keys, of which the destination may now have the only
   * copy. Such a node is rarely empty, because the application continues to write.
   */
  checkDataLoss(earlier: SourceStats): void {
    const check = (before: readonly string[], now: readonly string[]): void => {
      const [had, has] = [earlier.#keys(before), this.#keys(now)];
      if (now.length > 0 && has < had / 2)
        throw new KvorumError(
          "ERR",
          `${now.join(" or ")} has restarted with ${has} of ${had} keys: the destination keeps its copy, which another import with --delete would remove`,
        );
    };
    const started = this.#processesNotIn(earlier);
    for (const node of started) check([node], [node]);
    // A node may return at another address, as a pod does.
    check(earlier.#processesNotIn(this), started);
  }

  /** Returns the addresses at which `other` has no node, or another process. */
  #processesNotIn(other: SourceStats): string[] {
    return [...this.#infos.keys()].filter((node) => this.#runId(node) !== other.#runId(node));
  }

  #runId(node: string): string | undefined {
    return infoField(this.#infos.get(node) ?? "", "run_id");
  }

  #keys(nodes: readonly string[]): number {
    return totalOf(databasesIn(nodes.map((node) => this.#infos.get(node) ?? "")));
  }

  #sum(pattern: RegExp): number {
    const matches = [...this.#infos.values()].flatMap((info) => [...info.matchAll(pattern)]);
    return matches.reduce((sum, [, count]) => sum + Number(count), 0);
  }
}
