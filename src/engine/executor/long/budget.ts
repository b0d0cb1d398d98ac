import { limits } from "../../../base/limits.ts";
import { stepsPerElement, stepsPerShortElement } from "../../costs.ts";

/** The step counter of an Execution, which a Budget reads and updates. */
interface Counter {
  work: number;
}

/** A long operation. It yields when its Budget says so, and the runner decides what happens at each yield. */
export type Steps<Result = void> = Generator<void, Result>;

/**
 * Limits the work of one slice, in steps (costs.ts). Bytes count too, so a slice covers fewer elements when
 * they are long. Each method returns true when the caller should yield, and then resets the budget for the
 * next slice.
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

  /**
   * Like `spend`, for an element that is counted with `stepsPerElement` and its bytes only. The rest of the typical cost of an
   * element shortens the slice without being counted.
   */
  spendOnElement(steps: number = 0): boolean {
    this.#counter.work += steps;
    return this.spendUncounted(stepsPerShortElement - stepsPerElement);
  }

  /**
   * Charges `steps` to the slice only, not to the command's step count, which must not change without a new
   * engine version.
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
