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
    return [...this.#infos.keys()].every((node) => this.#runId(node) === earlier.#runId(node));
  }

  /**
   * Throws if a node has restarted and lost most of its keys, of which the destination may now have the only
   * copy. Such a node is rarely empty, because the application continues to write.
   */
  checkDataLoss(earlier: SourceStats): void {
    for (const node of this.#infos.keys()) {
      const [had, has] = [earlier.#keys(node), this.#keys(node)];
      if (this.#runId(node) !== earlier.#runId(node) && has < had / 2)
        throw new KvorumError(
          "ERR",
          `${node} has restarted with ${has} of ${had} keys: the destination keeps its copy, which another import with --delete would remove`,
        );
    }
  }

  #runId(node: string): string | undefined {
    return infoField(this.#infos.get(node) ?? "", "run_id");
  }

  #keys(node: string): number {
    return totalOf(databasesIn([this.#infos.get(node) ?? ""]));
  }

  #sum(pattern: RegExp): number {
    const matches = [...this.#infos.values()].flatMap((info) => [...info.matchAll(pattern)]);
    return matches.reduce((sum, [, count]) => sum + Number(count), 0);
  }
}
