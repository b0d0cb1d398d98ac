import { KvorumError } from "../../../base/errors.ts";
import { limits } from "../../../base/limits.ts";
import type { ChangeTimes } from "../../../peers/actions/members.ts";
import { finishesWithin, poll, withTimeout } from "../../../platform/retry.ts";
import type { ShardMember } from "../../../protocol/shard-map.ts";
import { catchUp } from "../../../replica/caller.ts";
import { notCaughtUp } from "../../../replica/errors.ts";
import type { ShardParts } from "../../parts.ts";

/** How long a change waits for a member that is starting, or that did not respond last time. */
const briefWaitMs = 250;
const pollMs = 20;

/**
 * Waits until a committed change of users or settings is in effect on every reachable member of all shards. A member
 * is unreachable if it does not respond to a ping, or cannot follow a leader.
 */
export class MemberBarrier {
  readonly #parts: ShardParts;
  /** The peer addresses of the members whose last ping has timed out. */
  readonly #silent = new Set<string>();

  constructor(parts: ShardParts) {
    this.#parts = parts;
    parts.requests.onAction("apply-changes", async ({ times }) => ({
      isBehind: await this.#staysBehind(times),
    }));
  }

  /**
   * Resolves when the members have applied what their shards have committed, and have this member's changes of the
   * named settings. Rejects with UNDER_REPLICATED if a reachable one has not by the monotonic time `endMs`.
   */
  async wait(names: readonly string[], endMs: number): Promise<void> {
    const { directory, own } = this.#parts;
    const times = names.map((name) => [name, this.#changedAtMs(name)] as const);
    await directory.refresh(own.number);
    const members = directory.map.flatMap((shard) => shard.members).filter(({ id }) => id !== own.id);
    const areBehind = await Promise.all(members.map((member) => this.#isBehind(member, times, endMs)));
    const ids = members.filter((_, i) => areBehind[i]).map(({ id }) => id);
    if (ids.length > 0)
      throw new KvorumError(
        "UNDER_REPLICATED",
        `the change is stored, but not yet in effect on ${ids.join(", ")}: a member applies it as soon as it has caught up`,
      );
  }

  async #isBehind(member: ShardMember, times: ChangeTimes, endMs: number): Promise<boolean> {
    const {
      directory,
      server: { clock },
    } = this.#parts;
    const isBehind = directory.askMember(member.peer, "apply-changes", { times }).then(
      (reply) => reply.isBehind,
      () => false,
    );
    if (!(await this.#responds(member))) return false;
    return (await withTimeout(clock, endMs - clock.monotonicMs(), isBehind)) ?? true;
  }

  /** Resolves with false if a ping times out, unless the member has reported that a long command blocks it. */
  async #responds({ id, peer }: ShardMember): Promise<boolean> {
    const { directory, network, server } = this.#parts;
    const timeoutMs = this.#silent.has(peer) ? briefWaitMs : limits.clientRequestMsMax;
    const ping = directory.askMember(peer, "ping", {}).then(
      () => this.#silent.delete(peer),
      () => {},
    );
    if ((await finishesWithin(server.clock, timeoutMs, ping)) || network.busyMsOf(id) > 0) return true;
    this.#silent.add(peer);
    return false;
  }

  /** Catches up on another member's request. Resolves with true if that fails although this member has a leader. */
  async #staysBehind(times: ChangeTimes): Promise<boolean> {
    const { replica, access, clock, settings } = this.#parts.server;
    const read = catchUp(replica);
    // A starting member may have a long backlog, and its clients wait for the current users anyway.
    if (!access.early.isCaughtUp && !(await finishesWithin(clock, briefWaitMs, read))) return false;
    const error = await read;
    if (error !== "") return error === notCaughtUp;
    access.enforce();
    const options = { timeoutMs: settings.writeTimeoutMs, backoff: { minMs: pollMs } };
    return !(await poll(
      clock,
      options,
      () => times.every(([name, atMs]) => this.#changedAtMs(name) >= atMs) || undefined,
    ));
  }

  #changedAtMs(name: string): number {
    return this.#parts.server.replica.store.settings.get(name)?.changedAtMs ?? -1;
  }
}
