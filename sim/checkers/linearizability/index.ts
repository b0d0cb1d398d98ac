import type { Operation } from "../../history/history.ts";
import { simLimits } from "../../limits.ts";
import { withoutRepeats } from "../attempts.ts";
import { type Violation, Violations } from "../checker.ts";
import { defaultTolerance } from "../register.ts";
import { describeWrong } from "./describe.ts";
import { keyHistories } from "./key-histories.ts";
import { type SearchOptions, search } from "./search.ts";
import { shortestWrong } from "./shortest.ts";

export interface Linearizability {
  readonly violations: readonly Violation[];
  readonly keys: number;
  /** The number of keys that only the replay checks, because RENAME moved values between them. */
  readonly keysLeft: number;
  /** The number of keys for which the search gave up, if it is allowed to. */
  readonly keysUndecided: number;
}

export interface LinearizabilityOptions extends SearchOptions {
  /** Whether giving up is not a violation, because another checker covers the whole history. */
  readonly mayGiveUp: boolean;
}

const defaults: LinearizabilityOptions = {
  mayGiveUp: false,
  tolerance: defaultTolerance,
  configurationsMax: simLimits.searchConfigurationsMax,
  stepsMax: simLimits.searchStepsMax,
};

/**
 * Invariant 8, per key: the operations have an order that respects real time and explains every reply. Unless
 * `mayGiveUp` is set, a key for which the search gives up is a violation, since an unchecked history cannot
 * be trusted.
 */
export function checkLinearizability(
  history: readonly Operation[],
  partial: Partial<LinearizabilityOptions> = {},
): Linearizability {
  const options = { ...defaults, ...partial };
  const { steps, left } = keyHistories(withoutRepeats(history));
  const violations = new Violations("linearizability");
  let keysUndecided = 0;
  for (const [key, own] of steps) {
    const verdict = search(own, options);
    if (verdict.type === "gaveUp" && options.mayGiveUp) keysUndecided++;
    else if (verdict.type === "gaveUp") violations.add(undecided(key, own.length, verdict.configurations));
    else if (verdict.type === "wrong")
      violations.add(describeWrong(key, shortestWrong(own, verdict.stuck, options), options.tolerance));
  }
  return { violations: violations.all, keys: steps.size, keysLeft: left.size, keysUndecided };
}

/** Returns whether a violation only reports that the search gave up. */
export function isUndecided({ checker, text }: Violation): boolean {
  return checker === "linearizability" && text.includes(" operations, undecided. ");
}

function undecided(key: string, steps: number, configurations: number): string {
  return `key ${key}: gave up after ${configurations} configurations of ${steps} operations, undecided. Fewer clients on \
the key, or fewer unknown outcomes, make it decidable.`;
}
