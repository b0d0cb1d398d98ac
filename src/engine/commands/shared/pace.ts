import { limits } from "../../../base/limits.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Elements } from "../../structures/collections/elements.ts";

/**
 * Tells a long command when to pause: whenever it has counted the work of one slice (costs.ts). So it pauses after fewer elements if
 * they are long. Other commands run at a pause; in a transaction or a script, the command asks `givesUp` there.
 */
export class Pace {
  readonly #x: Pick<Execution, "work">;
  readonly #stepsPerSlice: number;
  #pauseAt: number;

  /** A slice has the work of so many short elements. */
  constructor(x: Pick<Execution, "work">, elements: number = limits.elementsPerSlice) {
    this.#x = x;
    this.#stepsPerSlice = elements * stepsPerShortElement;
    this.#pauseAt = x.work + this.#stepsPerSlice;
  }

  /** Whether the command should pause now. The next slice begins then. */
  isDue(): boolean {
    const { work } = this.#x;
    if (work < this.#pauseAt) return false;
    this.#pauseAt = work + this.#stepsPerSlice;
    return true;
  }

  /** Counts steps of work, and then answers as `isDue`. */
  isDueAfter(steps: number): boolean {
    this.#x.work += steps;
    return this.isDue();
  }
}

const stepsPerShortElement = 400;

/** Whether so many elements, or so many bytes of them, are too much for one turn. */
export function needsSlices(elements: number, bytes: number): boolean {
  return elements > limits.elementsAtOnce || bytes > limits.elementBytesAtOnce;
}

/** Whether `count` elements of a collection, from a rank on, are too much for one turn. The collection's place is lost: seek again. */
export function isLongRange(elements: Elements, from: number, count: number): boolean {
  return (
    count > limits.elementsAtOnce || elements.countWithin(from, count, limits.elementBytesAtOnce) < count
  );
}

/**
 * Whether a command has counted more work than its transaction or script has left. All of that will be undone then, so the command
 * may stop halfway.
 */
export function hasNoWorkLeft(x: Execution): boolean {
  // A script that only reads is no transaction. A command that has waited is none either, and has no bound.
  return x.work > x.workLeft && !x.maySlice && (x.state.isInTransaction || !x.command.isWrite);
}

/** Whether a command stops, since it has no work left. An error takes the place of the reply, which begins at `start`. */
export function givesUp(x: Execution, start: number = x.out.length): boolean {
  if (!hasNoWorkLeft(x)) return false;
  x.out.truncate(start);
  x.out.error(`TOO_LARGE ${takesTooLong(x)}`);
  return true;
}

export function takesTooLong({ command }: Execution): string {
  return `${command.name.toUpperCase()} takes too long for a transaction: send it alone`;
}
