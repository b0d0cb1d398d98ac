import type { Reply } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import type { Key } from "../api/commands.ts";
import { returnedConsumer } from "./group-scripts.ts";
import type { Coordinator } from "./keys.ts";

/** The part of a `GroupMember` that this class uses. */
interface Member {
  readonly stream: Key;
  readonly group: string;
  readonly name: string;
  readonly takeOverMs: number;
  readonly claims: { readonly started: readonly string[] };
  write(...words: readonly RequestArgument[]): Promise<Reply>;
}

type Pending = readonly [id: string, owner: string, idleMs: number];

/** Only entries that are idle for this long are claimed, so that XCLAIM can detect that another consumer was faster. */
const claimIdleMsMin = 500;

/** Does the work of the scripts `release` and `claimReturned` with plain commands, for a loop that cannot execute scripts. */
export class PlainReturns {
  readonly #client: Coordinator;
  readonly #member: Member;
  #prefetched: string[] = [];
  #fetchedMs = 0;

  constructor(client: Coordinator, member: Member) {
    this.#client = client;
    this.#member = member;
  }

  /** Records the entries that were just fetched. */
  fetched(entries: readonly { readonly id: string }[]): void {
    this.#prefetched = entries.map(({ id }) => id);
    this.#fetchedMs = this.#client.monotonicMs();
  }

  /** Records that the application has received the next of the fetched entries. */
  delivered(): void {
    this.#prefetched.shift();
  }

  /** Returns the prefetched entries with a request that is sent synchronously, and then those of lost replies. */
  async release(): Promise<void> {
    const { name, takeOverMs, claims } = this.#member;
    const prefetched = this.#prefetched.splice(0);
    // An overdue entry may already belong to another consumer.
    if (this.#client.monotonicMs() - this.#fetchedMs < takeOverMs) await this.#return(prefetched, 0);
    const pending = await this.#pendingOf(name, 0, Number.MAX_SAFE_INTEGER);
    const started = new Set(claims.started);
    const unseen = pending.filter(([id, , idleMs]) => !started.has(id) && idleMs < takeOverMs);
    await this.#return(idsOf(unseen), leastIdleMs(unseen));
  }

  /** Claims up to `count` entries that other consumers have returned. */
  async claim(count: number): Promise<Reply> {
    const { name } = this.#member;
    const pending = await this.#pendingOf(returnedConsumer, claimIdleMsMin, count);
    return this.#assign(name, idsOf(pending), leastIdleMs(pending));
  }

  /** The entries become overdue, so that they can be claimed immediately. */
  #return(ids: readonly string[], idleMsMin: number): Promise<Reply> {
    return this.#assign(returnedConsumer, ids, idleMsMin, "IDLE", this.#member.takeOverMs, "JUSTID");
  }

  async #assign(
    owner: string,
    ids: readonly string[],
    idleMsMin: number,
    ...options: (string | number)[]
  ): Promise<Reply> {
    const { stream, group } = this.#member;
    return ids.length === 0
      ? []
      : this.#member.write("XCLAIM", stream, group, owner, idleMsMin, ...ids, ...options);
  }

  #pendingOf(owner: string, idleMsMin: number, count: number): Promise<readonly Pending[]> {
    const { stream, group } = this.#member;
    const words = ["XPENDING", stream, group, "IDLE", idleMsMin, "-", "+", count, owner];
    const convert = (reply: Reply) => reply as unknown as readonly Pending[];
    return this.#client.run({ kind: "read", words, convert }, { consistency: "linearizable" });
  }
}

function idsOf(pending: readonly Pending[]): string[] {
  return pending.map(([id]) => id);
}

function leastIdleMs(pending: readonly Pending[]): number {
  return pending.reduce((least, [, , idleMs]) => Math.min(least, idleMs), Number.POSITIVE_INFINITY);
}
