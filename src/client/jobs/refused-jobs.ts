import type { Key } from "../api/commands.ts";
import type { OperationOptions } from "../api/runner.ts";
import { type GroupMember, pollMs } from "../coordination/group-member.ts";
import { resumeJobs, suspendJob } from "../coordination/group-scripts.ts";
import { isRetryable, lacksSpace } from "../coordination/interruptions.ts";
import type { Coordinator } from "../coordination/keys.ts";
import { KvClientError } from "../errors.ts";
import { definitionOf } from "../operations/definitions.ts";
import { refusedByServer } from "../operations/outcome.ts";

/** The longest wait of a job that keeps being refused. */
const waitMsMax = 300_000;

/** The longest time for which a store executes one command that is neither a script nor a transaction. */
const commandMsMax = 3_000;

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
   * Resolves with the refusal or outage that has caused the error of a handler, and otherwise with undefined. A timeout
   * proves neither, because the handler may have chosen a short one. The worker must then observe the outage itself.
   */
  async causeOf(error: unknown): Promise<KvClientError | undefined> {
    const cause = retryableCauseOf(error);
    if (cause === undefined) return undefined;
    if (this.#client.isOwnError(cause) && isRefusal(cause)) return cause;
    let failure = await this.#probe({ timeout: pollMs });
    // The probe may only be waiting for the handler's own request. A script gets the client's usual timeout to end.
    if (failure !== undefined && !isRefusal(failure))
      failure = await this.#probe(mayRunLong(cause) ? undefined : { timeout: commandMsMax - pollMs });
    // A full store does not explain a timeout, and BUSY means that the handler has filled the client's queue.
    const isUnrelated =
      failure !== undefined && (lacksSpace(failure) ? !lacksSpace(cause) : failure.code === "BUSY");
    return isUnrelated ? undefined : failure;
  }

  async suspend(id: string, attempt: number, cause: KvClientError): Promise<void> {
    const member = this.#member;
    if (this.#hasResumed) this.#waitMs = Math.min(2 * this.#waitMs, waitMsMax);
    this.#hasResumed = false;
    this.inSuccession++;
    if (!member.isStopped) member.interruptions.reportOutcome(this, cause);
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
    const refusal = await this.#probe({ timeout: pollMs });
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
  #probe(options?: OperationOptions): Promise<KvClientError | undefined> {
    const words = ["ZADD", this.#keys[0]!, "XX", 0, ""];
    return this.#client
      .run({ kind: "write", words, convert: () => undefined }, options)
      .catch((error: KvClientError) => (isRetryable(error) ? error : undefined));
  }
}

/** Whether the store has refused a request or its connection. The client retries both, so a timeout has them as its cause. */
function isRefusal(error: KvClientError): boolean {
  const { code, message } = error.cause instanceof KvClientError ? error.cause : error;
  return (
    lacksSpace(error) || code === "UNREACHABLE" || code === "CLUSTERDOWN" || refusedByServer.test(message)
  );
}

/** Whether the failed request may be a script or a transaction, for which all other requests can wait several seconds. */
function mayRunLong({ command }: KvClientError): boolean {
  return command === undefined || command === "MULTI" || definitionOf([command])?.script !== undefined;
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
