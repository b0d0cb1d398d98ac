import { grantLease, type KeyLease } from "../../../src/client/coordination/key-lease.ts";
import { KvClientError } from "../../../src/client/errors.ts";
import { NumberedCalls } from "../applications/numbered-calls.ts";
import type { ProgramParts } from "../programs/program.ts";
import { type Checkers, LockHolder, queueName } from "./lock-holder.ts";

/**
 * Joins the same queue as the other lock holders, using the commands of a Redis client: LOCK ACQUIRE, TRY and
 * RELEASE.
 */
export class CommandLockHolder extends LockHolder {
  readonly #calls: NumberedCalls;

  constructor(parts: ProgramParts, checkers: Checkers) {
    super(parts, checkers);
    const { clock, random } = this;
    this.#calls = new NumberedCalls({ client: () => this.client, clock, random, hosts: parts.hosts });
  }

  protected override async work(): Promise<void> {
    const lease = await grantLease(this.client, { ttl: this.drawTtl() });
    try {
      const token = await this.#acquire(lease);
      if (token === null || lease.signal.aborted) return;
      const ending = new AbortController();
      await this.hold(
        `${queueName}/${lease.id.toString(16)}`,
        token,
        AbortSignal.any([lease.signal, ending.signal]),
      );
      ending.abort();
      await this.#calls.once(["LOCK", "RELEASE", queueName, lease.id], 0);
    } finally {
      await lease.release();
    }
  }

  /**
   * Acquires the lock. After a failure the lease keeps its position in the queue, so the program retries on
   * another member.
   */
  async #acquire({ id, signal }: KeyLease): Promise<number | null> {
    const waitMs = this.random.pick([0, 300, 3_000, 3_000]);
    const words = waitMs === 0 ? ["TRY", queueName, id] : ["ACQUIRE", queueName, id, "TIMEOUT", waitMs];
    for (let tries = 0; tries < triesMax && !signal.aborted; tries++) {
      try {
        return (await this.#calls.once(["LOCK", ...words], waitMs)) as number | null;
      } catch (error) {
        if (!(error instanceof KvClientError)) throw error;
      }
    }
    return null;
  }
}

const triesMax = 4;
