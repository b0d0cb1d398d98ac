import { type Key, list } from "../api/commands.ts";
import { readEntries, type StreamEntry } from "../api/stream.ts";
import type { KvClientError } from "../errors.ts";
import type { Claim } from "./claims.ts";
import { GroupMember, type MemberOptions, pollMs } from "./group-member.ts";
import { claimReturned } from "./group-scripts.ts";
import type { Coordinator } from "./keys.ts";

export interface ConsumeOptions extends MemberOptions {
  /**
   * The milliseconds after which an unacknowledged entry is reassigned to another consumer in the group,
   * because its consumer may have died or hung. Defaults to 60_000. Set it higher than the time needed to
   * process `count` entries.
   */
  readonly takeOver?: number;
  /**
   * The number of entries fetched at a time. Defaults to 10. Other consumers cannot receive fetched entries
   * until this one stops.
   */
  readonly count?: number;
}

/** A stream entry that has been delivered to this consumer for processing. */
export interface Task<T> extends StreamEntry<T> {
  /**
   * Acknowledges the entry. If that does not happen within `takeOver` milliseconds, it is reassigned to
   * another consumer.
   */
  done(): Promise<void>;
}

/**
 * Iterates over the entries that a consumer group assigns to one consumer. See `KvClient.consume`. It does not
 * renew its claims, so `takeOver` also reassigns the entries of a loop that hangs.
 */
export class Consumer<T> {
  readonly #client: Coordinator;
  readonly #member: GroupMember;
  readonly #count: number;
  /** When to next look for entries that other consumers have returned. */
  #nextPollMs = 0;
  /**
   * When to next scan for other consumers' overdue entries. `#cursor` is the ID at which that scan resumes.
   */
  #nextScanMs = 0;
  #cursor = "0-0";

  constructor(client: Coordinator, stream: Key, group: string, options: ConsumeOptions) {
    this.#client = client;
    this.#member = new GroupMember(client, stream, group, options);
    this.#count = options.count ?? 10;
  }

  async *tasks(): AsyncGenerator<Task<T>, void, undefined> {
    const member = this.#member;
    member.join();
    try {
      while (!member.isStopped)
        for (const entry of await member.fetch(() => this.#nextEntries())) {
          if (member.isStopped) return;
          const claim = member.claims.hold(entry.id);
          yield { ...entry, done: () => this.#acknowledge(claim) };
          member.claims.abandon(claim);
        }
    } finally {
      await member.leave();
    }
  }

  async #acknowledge(claim: Claim): Promise<void> {
    const member = this.#member;
    await member.write("XACK", member.stream, member.group, claim.id);
    member.claims.finish(claim);
  }

  async #nextEntries(): Promise<readonly StreamEntry<T>[]> {
    const nowMs = this.#client.monotonicMs();
    const returned = nowMs < this.#nextPollMs ? [] : await this.#returnedEntries();
    if (returned.length > 0) return returned;
    const overdue = nowMs < this.#nextScanMs ? [] : await this.#overdueEntries();
    if (overdue.length > 0) return overdue;
    return this.#member.read(this.#count, Math.min(this.#nextPollMs, this.#nextScanMs));
  }

  /** Claims up to `count` entries that other consumers have returned. */
  async #returnedEntries(): Promise<readonly StreamEntry<T>[]> {
    let waitMs = pollMs;
    const reply = await this.#member
      .evaluate(claimReturned, [], [this.#count])
      .catch((error: KvClientError) => {
        // A user who may not execute scripts receives these entries when they are overdue.
        if (!/NOPERM|ACL failure/.test(error.message)) throw error;
        waitMs = deniedPollMs;
        return [];
      });
    const entries = readEntries<T, "text">(reply);
    if (entries.length === 0) this.#nextPollMs = this.#client.monotonicMs() + waitMs;
    return entries;
  }

  /** Claims up to `count` entries that have been idle for longer than `takeOver` (XAUTOCLAIM). */
  async #overdueEntries(): Promise<readonly StreamEntry<T>[]> {
    const { stream, group, name, takeOverMs } = this.#member;
    const words = ["XAUTOCLAIM", stream, group, name, takeOverMs, this.#cursor, "COUNT", this.#count];
    const [cursor, entries] = list(await this.#member.write(...words));
    this.#cursor = String(cursor);
    // The scan is complete. Schedule the next one.
    if (this.#cursor === "0-0") this.#nextScanMs = this.#client.monotonicMs() + takeOverMs / 2;
    return readEntries<T, "text">(entries!);
  }
}

/** The time between polls while the user lacks the permission for them. */
const deniedPollMs = 5_000;
