import type { Reply } from "../../protocol/reply.ts";
import { emitWarning } from "../api/events.ts";
import { topologyQuery } from "../cluster/topology.ts";
import { type GroupMember, pollMs } from "../coordination/group-member.ts";
import { deleteFinished } from "../coordination/group-scripts.ts";
import { isRetryable } from "../coordination/interruptions.ts";
import type { Coordinator } from "../coordination/keys.ts";

/** The time between attempts while the server rejects them. */
const deniedWaitMs = 60_000;

/** What a worker does in addition to its jobs. None of it can delay or stop the worker. */
export class Maintenance {
  readonly #client: Coordinator;
  readonly #member: GroupMember;
  #hasCheckedPolicy = false;
  /** The ID after which `deleteFinished` continues, and when it may be executed next. */
  #cursor = "0-0";
  #nextDeletionMs = 0;

  constructor(client: Coordinator, member: GroupMember) {
    this.#client = client;
    this.#member = member;
  }

  /** Must be called after each successful poll. `mayHaveFinished`: the stream has entries that the group has finished. */
  afterPoll(mayHaveFinished: boolean): void {
    if (!this.#hasCheckedPolicy) void this.#checkPolicy();
    if (mayHaveFinished && this.#client.monotonicMs() >= this.#nextDeletionMs) void this.#deleteFinished();
  }

  async #checkPolicy(): Promise<void> {
    this.#hasCheckedPolicy = true;
    const convert = (reply: Reply): string => String((reply as Map<Reply, Reply>).get("maxmemory_policy"));
    const policy = await this.#client
      .run({ kind: "plain", words: topologyQuery, convert }, undefined)
      .catch((error: unknown) => {
        this.#hasCheckedPolicy = !isRetryable(error);
        return "";
      });
    if (policy.startsWith("allkeys-"))
      emitWarning(
        `the jobs of the group "${this.#member.group}" can be evicted, because maxmemory-policy is ${policy}: use noeviction or a volatile policy`,
      );
  }

  /**
   * The last group that finishes a job deletes it. This deletes the jobs for which that has not happened, as when a
   * group is destroyed. It examines one page per poll, and continues immediately while it finds some.
   */
  async #deleteFinished(): Promise<void> {
    this.#nextDeletionMs = Number.POSITIVE_INFINITY;
    let waitMs = pollMs / 2;
    try {
      for (let hasMore = true; hasMore && !this.#member.isStopped; ) {
        const [cursor, deleted] = await this.#member.evaluate(deleteFinished, [], [this.#cursor]);
        this.#cursor = cursor || "0-0";
        hasMore = deleted > 0;
      }
    } catch {
      waitMs = deniedWaitMs;
    }
    this.#nextDeletionMs = this.#client.monotonicMs() + waitMs;
  }
}
