import { type Command, type Key, list } from "../api/commands.ts";
import { readEntries, type StreamEntry } from "../api/stream.ts";
import type { KvClientError } from "../errors.ts";
import type { Claim } from "./claims.ts";
import { GroupMember, type MemberOptions, pollMs } from "./group-member.ts";
import { claimReturned, findDenied, returnedConsumer } from "./group-scripts.ts";
import { isRetryable } from "./interruptions.ts";
import type { Coordinator } from "./keys.ts";
import { PlainReturns } from "./plain-returns.ts";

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
   * another consumer. During an outage, it waits until the cluster is available or the consumer is stopped.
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
    member.join(() => this.#checkScripts());
    try {
      while (!member.isStopped) {
        const entries = await member.fetch(() => this.#nextEntries());
        member.plainReturns?.fetched(entries);
        for (const entry of entries) {
          if (member.isStopped) return;
          member.plainReturns?.delivered();
          const claim = member.claims.add(entry.id);
          yield { ...entry, done: () => this.#acknowledge(claim) };
          member.claims.abandon(claim);
        }
      }
    } finally {
      await member.leave();
    }
  }

  /** Switches to plain commands if scripts are denied or disabled. */
  async #checkScripts(): Promise<void> {
    const member = this.#member;
    const denial = await member.evaluate(findDenied, [], []).catch((error: unknown) => {
      if (isRetryable(error)) throw error;
      return error;
    });
    if (denial !== null) member.plainReturns = new PlainReturns(this.#client, member);
  }

  async #acknowledge(claim: Claim): Promise<void> {
    const member = this.#member;
    await member.retry(() => member.write("XACK", member.stream, member.group, claim.id));
    member.claims.finish(claim);
  }

  async #nextEntries(): Promise<readonly StreamEntry<T>[]> {
    const nowMs = this.#client.monotonicMs();
    const returned = nowMs < this.#nextPollMs ? [] : await this.#returnedEntries();
    if (returned.length > 0) return returned;
    const overdue = nowMs < this.#nextScanMs ? [] : await this.#overdueEntries();
    if (overdue.length > 0) return overdue;
    return this.#awaitEntries();
  }

  /**
   * Blocks for new entries, and polls for returned ones meanwhile. Each blocking read is a log entry, so an idle
   * consumer does not end it for a poll.
   */
  async #awaitEntries(): Promise<readonly StreamEntry<T>[]> {
    const member = this.#member;
    const untilMs = Math.min(this.#client.monotonicMs() + blockMs, this.#nextScanMs);
    const readEnd = new AbortController();
    const reading = member.read<T>(this.#count, untilMs).finally(() => readEnd.abort("the read has ended"));
    let isCanceled = false;
    const polling = this.#pollUntil(readEnd.signal).finally(() => {
      isCanceled = !readEnd.signal.aborted;
      if (isCanceled) member.cancelRead();
    });
    const results = await Promise.allSettled([polling, reading]);
    const entries = results.flatMap((result) => (result.status === "fulfilled" ? result.value : []));
    const failure = results.slice(0, isCanceled ? 1 : 2).find((result) => result.status === "rejected");
    if (failure === undefined) return entries;
    if (entries.length === 0) throw failure.reason;
    member.cancelRead();
    return entries;
  }

  /**
   * Resolves with returned entries as soon as it has claimed some. Resolves with none after `end` is aborted, and after
   * a slow poll: the client may have failed over from an unresponsive member, at which the read is still blocked.
   */
  async #pollUntil(end: AbortSignal): Promise<readonly StreamEntry<T>[]> {
    for (;;) {
      await this.#client.until(this.#nextPollMs, end);
      if (end.aborted) return [];
      const startMs = this.#client.monotonicMs();
      const entries = await this.#returnedEntries(end);
      if (entries.length > 0 || this.#client.monotonicMs() - startMs >= pollMs) return entries;
    }
  }

  /**
   * Claims up to `count` entries that other consumers have returned. It first checks for them with a read, which
   * needs no log entry, and which `signal` cancels.
   */
  async #returnedEntries(signal?: AbortSignal): Promise<readonly StreamEntry<T>[]> {
    const member = this.#member;
    const hasReturned: Command<boolean> = {
      kind: "read",
      words: ["XPENDING", member.stream, member.group, "-", "+", 1, returnedConsumer],
      convert: (reply) => list(reply).length > 0,
    };
    let waitMs = pollMs;
    try {
      if (await this.#client.run(hasReturned, { consistency: "linearizable", ...(signal && { signal }) })) {
        const claiming =
          member.plainReturns?.claim(this.#count) ?? member.evaluate(claimReturned, [], [this.#count]);
        const entries = readEntries<T, "text">(await claiming);
        if (entries.length > 0) return entries;
      }
    } catch (error) {
      const { code } = error as KvClientError;
      if (code === "ABORTED") return [];
      if (code === "NOGROUP" || isRetryable(error)) throw error;
      // XPENDING or XCLAIM may be disabled or denied. The consumer then receives these entries when they are overdue.
      waitMs = deniedPollMs;
    }
    this.#nextPollMs = this.#client.monotonicMs() + waitMs;
    return [];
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

/** The BLOCK timeout of a read. The read and its timeout are one log entry each. */
const blockMs = 10_000;
/** The time between polls while the server rejects them. */
const deniedPollMs = 5_000;
