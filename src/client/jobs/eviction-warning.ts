import type { Reply } from "../../protocol/reply.ts";
import { emitWarning } from "../api/events.ts";
import { topologyQuery } from "../cluster/topology.ts";
import { isRetryable } from "../coordination/interruptions.ts";
import type { Coordinator } from "../coordination/keys.ts";

/** Warns once if the server may evict the jobs of a group. */
export class EvictionWarning {
  readonly #client: Coordinator;
  readonly #group: string;
  #hasChecked = false;

  constructor(client: Coordinator, group: string) {
    this.#client = client;
    this.#group = group;
  }

  /** Asks for the eviction policy, unless an earlier call has done so or was denied. It never rejects. */
  async check(): Promise<void> {
    if (this.#hasChecked) return;
    this.#hasChecked = true;
    const convert = (reply: Reply): string => String((reply as Map<Reply, Reply>).get("maxmemory_policy"));
    const policy = await this.#client
      .run({ kind: "plain", words: topologyQuery, convert }, undefined)
      .catch((error: unknown) => {
        this.#hasChecked = !isRetryable(error);
        return "";
      });
    if (policy.startsWith("allkeys-"))
      emitWarning(
        `the jobs of the group "${this.#group}" can be evicted, because the eviction policy of their database is ${policy}: use noeviction or a volatile policy`,
      );
  }
}
