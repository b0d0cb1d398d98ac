import { limits } from "../../../base/limits.ts";
import { stepsPerElement, stepsPerShortElement } from "../../costs.ts";

/** The part of an Execution that a Budget counts on. */
interface Counter {
  work: number;
}

/** A long operation. It yields when its Budget says so, and the runner decides what happens at each yield. */
export type Steps<Result = void> = Generator<void, Result>;

/**
 * The work of one slice, in steps (costs.ts). Because bytes are counted too, a slice covers fewer elements when they are long.
 * Each method returns true when the caller should yield, and starts the next slice at that moment.
 */
export class Budget {
  readonly #counter: Counter;
  readonly #stepsPerSlice: number;
  #yieldAt: number;

  /** A slice has the work of `elements` short elements. */
  constructor(counter: Counter, elements: number = limits.elementsPerSlice) {
    this.#counter = counter;
    this.#stepsPerSlice = elements * stepsPerShortElement;
    this.#yieldAt = counter.work + this.#stepsPerSlice;
  }

  /** Checks the steps that the caller has added to `Execution.work` itself. */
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

  /** Shortens the slice by `steps` without adding them to the work of the command, which only a new engine version may change. */
  spendUncounted(steps: number): boolean {
    this.#yieldAt -= steps;
    return this.isSpent();
  }
}

/** Calls `visit` for each index below `count`. `visit` returns the steps that it has not counted itself. */
export function* forEachIndex(count: number, budget: Budget, visit: (index: number) => number): Steps {
  for (let i = 0; i < count; i++) if (budget.spend(visit(i))) yield;
}
