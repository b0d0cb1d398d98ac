import { Election } from "../../../src/client/coordination/election.ts";
import { drawMs } from "../../chance.ts";
import type { LeaseChecker } from "../../checkers/coordination/leases.ts";
import type { TurnChecker } from "../../checkers/coordination/turns.ts";
import { Program, type ProgramParts } from "../programs/program.ts";

/** The name of the lock that all holders compete for. */
export const queueName = "turns";

export interface Checkers {
  readonly turns: TurnChecker;
  readonly leases: LeaseChecker;
}

/**
 * Waits for a lock or a leadership, and then writes to a resource outside the cluster. Its writes may arrive
 * late, even after it has lost the lock.
 */
export class LockHolder extends Program {
  readonly #turns: TurnChecker;
  readonly #leases: LeaseChecker;
  #tries = 0;

  constructor(parts: ProgramParts, { turns, leases }: Checkers) {
    super(parts);
    this.#turns = turns;
    this.#leases = leases;
  }

  protected async work(): Promise<void> {
    const who = `${this.name}.${++this.#tries}`;
    const ttl = this.drawTtl();
    const turn = await new Election(this.client, queueName).campaign(who, { ttl, wait: 10_000 });
    if (turn === null) return;
    await this.hold(who, turn.token, turn.signal);
    await turn.release();
  }

  protected drawTtl(): number {
    return this.random.pick([500, 1_000, 3_000]);
  }

  /**
   * Makes a few writes with the fencing token. `who` is the name by which the checkers know the queue entry.
   */
  protected async hold(who: string, token: number, signal: AbortSignal): Promise<void> {
    this.#turns.begins(who, token);
    this.#leases.owns(who, () => this.isAwake && !signal.aborted);
    for (let left = 1 + this.random.below(5); left > 0 && !signal.aborted; left--) {
      this.process.scheduler.after(drawMs(this.random, onTheWay), () => this.#turns.writes(who, token));
      await this.pause(this.random.below(500));
    }
  }
}

const onTheWay = { minMs: 1, meanMs: 200 };
