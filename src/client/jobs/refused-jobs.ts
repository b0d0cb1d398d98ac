import type { Key } from "../api/commands.ts";
import { type GroupMember, pollMs } from "../coordination/group-member.ts";
import { resumeJobs, suspendJob } from "../coordination/group-scripts.ts";
import { isRetryable, lacksSpace } from "../coordination/interruptions.ts";
import type { Coordinator } from "../coordination/keys.ts";
import type { KvClientError } from "../errors.ts";

/** The longest wait of a job that keeps being refused. */
const waitMsMax = 300_000;

/**
 * Handles the jobs whose handlers have failed because the store was full or unavailable. They wait in the store,
 * so that the worker can try other jobs, which frees memory. Any worker resumes them when writes succeed again.
 */
export class RefusedJobs {
  /** Whether the group had refused jobs when the worker last checked. */
  exist = false;
  readonly #client: Coordinator;
  readonly #member: GroupMember;
  /** The group's schedule and the dead-letter stream. */
  readonly #keys: readonly Key[];
  #nextProbeMs = 0;
  /** How long a job waits at least. It doubles while resumed jobs are refused although the probe is not, as in another shard. */
  #waitMs: number = pollMs;
  #hasResumed = false;
  /** The number of jobs that were refused since a handler or the probe last succeeded. */
  inSuccession = 0;

  constructor(client: Coordinator, member: GroupMember, keys: readonly Key[]) {
    this.#client = client;
    this.#member = member;
    this.#keys = keys;
  }

  /**
   * Resolves with the refusal or outage that has caused the error of a handler, and otherwise with undefined. The result is
   * "unknown" if a request has failed in an available store: an outage may just have ended, or the request may always fail.
   */
  async causeOf(error: unknown): Promise<KvClientError | "unknown" | undefined> {
    const cause = retryableCauseOf(error);
    if (cause === undefined) return undefined;
    const isOwn = this.#client.isOwnError(cause);
    if (isOwn && lacksSpace(cause)) return cause;
    return (await this.#probe()) ?? (isOwn ? "unknown" : undefined);
  }

  async suspend(id: string, attempt: number, cause: KvClientError | undefined): Promise<void> {
    const member = this.#member;
    if (this.#hasResumed) this.#waitMs = Math.min(2 * this.#waitMs, waitMsMax);
    this.#hasResumed = false;
    this.inSuccession++;
    if (cause !== undefined && !member.isStopped) member.interruptions.reportOutcome(this, cause);
    await member.retry(() => member.evaluate(suspendJob, this.#keys, [id, attempt]));
    this.exist = true;
  }

  /** Records whether the group has refused jobs. */
  update(exist: boolean): void {
    this.exist = exist;
    if (!exist) this.#member.interruptions.end(this);
  }

  /** Makes up to `count` jobs available again, if the store accepts writes. */
  async resume(count: number): Promise<void> {
    if (this.#client.monotonicMs() < this.#nextProbeMs) return;
    const refusal = await this.#probe();
    if (refusal === undefined) {
      this.inSuccession = 0;
      const resumed = await this.#member.evaluate(resumeJobs, this.#keys, [count, this.#waitMs]);
      this.#hasResumed ||= resumed > 0;
      return;
    }
    this.#waitMs = pollMs;
    this.#nextProbeMs = this.#client.monotonicMs() + pollMs;
    this.#member.interruptions.reportOutcome(this, refusal);
  }

  /** Sends a write that a full store refuses, but that changes nothing. Resolves with the refusal or outage, if any. */
  #probe(): Promise<KvClientError | undefined> {
    const words = ["ZADD", this.#keys[0]!, "XX", 0, ""];
    return this.#client
      .run({ kind: "write", words, convert: () => undefined }, { timeout: pollMs })
      .catch((error: KvClientError) => (isRetryable(error) ? error : undefined));
  }
}

/** Returns the first error in a chain of `cause` properties that a full or unavailable store can cause. */
function retryableCauseOf(error: unknown): KvClientError | undefined {
  const seen = new Set<unknown>();
  for (let each = error; each != null && !seen.has(each); each = (each as Error).cause) {
    if (isRetryable(each)) return each as KvClientError;
    seen.add(each);
  }
  return undefined;
}
