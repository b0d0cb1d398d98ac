import { hasLegacySplit, redirectRecord } from "../../engine/state/shard/shard-state.ts";
import type { ShardParts, ShardTask } from "../parts.ts";

/**
 * Replicates the leader's `redirect` setting. It decides whether a script may call commands such as KEYS, and a
 * script must have the same result on all members.
 */
export class RedirectRecord implements ShardTask {
  readonly #parts: ShardParts;
  #isWriting = false;

  constructor(parts: ShardParts) {
    this.#parts = parts;
  }

  tick(): void {
    const { own, server } = this.#parts;
    if (!own.state.isActive || !own.leads || this.#isWriting) return;
    const stored = own.state.record(redirectRecord);
    const { redirect } = server.settings;
    const hasLeftLegacyMode = hasLegacySplit(own.state) && !server.clusterClients.isLegacyMode;
    const wanted = redirect === "moved" || hasLeftLegacyMode ? redirect : "";
    if (stored === wanted) return;
    this.#isWriting = true;
    // After a failure, the next tick retries.
    const finish = (): void => {
      this.#isWriting = false;
    };
    own.change("RECORD", redirectRecord, stored, wanted).then(finish, finish);
  }
}
