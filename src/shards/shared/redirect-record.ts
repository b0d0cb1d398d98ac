import { hasLegacySplit, redirectRecord } from "../../engine/state/shard/shard-state.ts";
import type { CallArgument } from "../../replica/caller.ts";
import { SettingReconciler } from "../../server/settings/setting-reconciler.ts";
import type { ShardParts, ShardTask } from "../parts.ts";

/**
 * Replicates the leader's `redirect` setting. It decides whether a script may call commands such as KEYS, and a
 * script must have the same result on all members.
 */
export class RedirectRecord implements ShardTask {
  readonly #parts: ShardParts;
  readonly #reconciler: SettingReconciler;

  constructor(parts: ShardParts) {
    this.#parts = parts;
    this.#reconciler = new SettingReconciler(parts.server.replica, { command: () => this.#command() });
  }

  tick(): void {
    this.#reconciler.reconcile();
  }

  #command(): CallArgument[] | undefined {
    const { own, server } = this.#parts;
    if (!own.state.isActive || !own.leads) return undefined;
    const stored = own.state.record(redirectRecord);
    const { redirect } = server.settings;
    const wanted = redirect === "moved" || hasLegacySplit(own.state) ? redirect : "";
    return stored === wanted ? undefined : ["KVORUM", "SHARD", "RECORD", redirectRecord, stored, wanted];
  }
}
