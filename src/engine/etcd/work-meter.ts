import { limits } from "../../base/limits.ts";
import type { Spend } from "../costs.ts";
import { EtcdFault } from "./fault.ts";

/** A request has exceeded `limits.etcdWorkMax`. */
export class WorkFault extends EtcdFault {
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
  /**
   * Whether the work limit is enforced. False for log entries from before the limit was introduced, which
   * must replay with their original results.
   */
  readonly isLimited: boolean;

  constructor(isLimited: boolean) {
    this.isLimited = isLimited;
  }

  /** Adds steps. Throws WorkFault when the request exceeds its limit. */
  readonly spend: Spend = (steps) => {
    this.steps += steps;
    if (this.steps > limits.etcdWorkMax && this.isLimited) throw new WorkFault();
  };
}
