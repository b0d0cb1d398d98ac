import type { LeaseChecker } from "../../checkers/coordination/leases.ts";
import type { Scheduler } from "../../world/scheduler.ts";
import type { NodeProcess } from "../node.ts";

const sampleIntervalMs = 50;

/** Tells the lease checker when an outage has ended, which is when a member first applies an entry of a new term. */
export class OutageObserver {
  readonly #scheduler: Scheduler;
  readonly #leases: LeaseChecker;
  #processes: NodeProcess[] = [];
  /** The highest term of which an entry was applied. */
  #term = 0;
  /** A simulated time at which no entry of a later term was applied; undefined before the first process starts. */
  #sampledMs: number | undefined;

  constructor(scheduler: Scheduler, leases: LeaseChecker) {
    this.#scheduler = scheduler;
    this.#leases = leases;
  }

  follow(nodeProcess: NodeProcess): void {
    this.#processes.push(nodeProcess);
    if (this.#sampledMs === undefined) this.#sample();
    nodeProcess.engine!.onCommand.push(() => this.check());
  }

  /** Looks for a new term. Must be called before the checker learns of a command or a change. */
  check(): void {
    for (const { member } of this.#processes) {
      if (member === undefined || member.appliedTerm <= this.#term) continue;
      this.#term = member.appliedTerm;
      this.#leases.outageEnded(this.#sampledMs!);
    }
  }

  #sample(): void {
    this.check();
    this.#sampledMs = this.#scheduler.nowMs;
    this.#processes = this.#processes.filter(({ process }) => process.isAlive);
    this.#scheduler.after(sampleIntervalMs, () => this.#sample());
  }
}
