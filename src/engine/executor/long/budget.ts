import { limits } from "../../../base/limits.ts";
import { stepsPerElement, stepsPerShortElement } from "../../costs.ts";

/** The part of an Execution that a Budget updates: its count of steps (deterministic units of CPU cost). */
interface Counter {
  work: number;
}

/**
 * A long operation as a generator. It yields when its Budget is used up, so that `runJob` can pause or abort
 * it.
 */
export type Steps<Result = void> = Generator<void, Result>;

/**
 * Limits the work of one time slice (the part of a long command that runs before other commands get a turn),
 * in steps (costs.ts). Bytes count too, so a slice covers fewer elements when they are long. Each method
 * returns true when the caller should yield, and then resets the budget for the next slice.
 */
export class Budget {
  readonly #counter: Counter;
  readonly #stepsPerSlice: number;
  #yieldAt: number;

  /** Creates a budget that allows the work of `elements` short elements per slice. */
  constructor(counter: Counter, elements: number = limits.elementsPerSlice) {
    this.#counter = counter;
    this.#stepsPerSlice = elements * stepsPerShortElement;
    this.#yieldAt = counter.work + this.#stepsPerSlice;
  }

  /** Whether the slice's budget is used up. For callers that add to `Execution.work` directly. */
  isSpent(): boolean {
    const { work } = this.#counter;
    if (work < this.#yieldAt) return false;
    this.#yieldAt = work + this.#stepsPerSlice;
    return true;
  }

  /** Adds `steps` to the work of the command. */
  spend(steps: number): boolean {
    this.#counter.work += steps;
    return this.isSpent();
  }

  /** Returns how many operations of `steps` each use up the slice's budget; at least one. */
  countUntilSpent(steps: number): number {
    return Math.max(1, Math.ceil((this.#yieldAt - this.#counter.work) / steps));
  }

  /**
   * Like `spend`, for one element. `steps` is its counted cost: `stepsPerElement` plus its bytes. An element
   * really costs about `stepsPerShortElement`, so the difference is charged to the slice only, as in
   * `spendUncounted`.
   */
  spendOnElement(steps: number = 0): boolean {
    this.#counter.work += steps;
    return this.spendUncounted(stepsPerShortElement - stepsPerElement);
  }

  /**
   * Charges `steps` to the slice only. The command's step count is unaffected, because it decides where a
   * transaction is aborted and so must be the same in all releases that replay the log.
   */
  spendUncounted(steps: number): boolean {
    this.#yieldAt -= steps;
    return this.isSpent();
  }
}

/** Calls `visit` for each index below `count`, yielding as needed. `visit` returns the steps to charge. */
export function* forEachIndex(count: number, budget: Budget, visit: (index: number) => number): Steps {
  for (let i = 0; i < count; i++) if (budget.spend(visit(i))) yield;
}

/** Runs an operation to completion without pausing, and returns its result. */
export function withoutPauses<Result>(steps: Steps<Result>): Result {
  for (;;) {
    const next = steps.next();
    if (next.done === true) return next.value;
  }
}
