import { limits } from "../../base/limits.ts";
import { type Spend, stepsPerMs } from "../costs.ts";
import type { Budget } from "../executor/long/budget.ts";
import type { State } from "../state/state.ts";
import { EtcdFault } from "./fault.ts";
import { sliceBudget } from "./range-reader.ts";

/** A request has exceeded its work limit. */
class WorkFault extends EtcdFault {
  constructor() {
    super(
      "resourceExhausted",
      "the request reads or changes too much data and was not applied: use smaller ranges or split it into several requests",
    );
  }
}

/** Counts the steps (deterministic units of CPU cost, see ../costs.ts) of one etcd request. */
export class WorkMeter {
  steps = 0;
  readonly #stepsMax: number;
  #budget: Budget | undefined;

  constructor(stepsMax: number) {
    this.#stepsMax = stepsMax;
  }

  /**
   * Returns a meter with the budget of a transaction. Log entries from before the limit was introduced have
   * none, because they must replay with their original results.
   */
  static of({ rules, scriptTime }: State): WorkMeter {
    if (!rules.boundedEtcdRequests) return new WorkMeter(Number.POSITIVE_INFINITY);
    return new WorkMeter(Math.max(scriptTime.limitMs * stepsPerMs, limits.etcdWorkMin));
  }

  /** Decides when the request yields. */
  get budget(): Budget {
    this.#budget ??= sliceBudget();
    return this.#budget;
  }

  get isLimited(): boolean {
    return this.#stepsMax < Number.POSITIVE_INFINITY;
  }

  /** Adds steps. Throws WorkFault when the request exceeds its limit. */
  readonly spend: Spend = (steps) => {
    this.steps += steps;
    if (this.steps > this.#stepsMax) throw new WorkFault();
  };
}
