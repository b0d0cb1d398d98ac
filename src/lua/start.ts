import { noteAllocation } from "../base/memory/allocations.ts";
import { budget, resetBudget } from "./budget.ts";
import { forgetLongKeys } from "./hash.ts";
import { forgetIdentities } from "./identity.ts";
import { forgetJsonSettings } from "./library/json.ts";
import { randomStateFrom } from "./library/math.ts";
import { forgetPatterns } from "./library/pattern.ts";
import { forgetMemory } from "./memory.ts";
import type { Rules } from "./rules.ts";
import { forgetCoroutine } from "./run/coroutines.ts";
import { run } from "./run/current.ts";
import { forgetFrames } from "./run/heap-frames.ts";
import { forgetTailCalls } from "./run/tail-calls.ts";
import { Table } from "./table.ts";

export interface Start {
  readonly rules: Rules;
  readonly keys: string[];
  readonly argv: string[];
  /** The script's work budget, in steps of about a nanosecond (see budget.ts). */
  readonly steps: number;
  /** The memory budget in bytes, if it is lower than that of `rules`. */
  readonly memoryBytes?: number;
  /** The seed of math.random, which is the same on every member. */
  readonly seed: number;
}

/** Initializes the per-script state. Always call `finish` afterward, even if the script fails. */
export function start({ rules, keys, argv, steps, memoryBytes, seed }: Start): void {
  resetBudget();
  run.KEYS = new Table(keys);
  run.ARGV = new Table(argv);
  run.randomState = randomStateFrom(seed);
  resetBudget(rules, steps, memoryBytes);
}

const noArguments = new Table();

/** Resets all per-script state, so that the script can neither affect the next one nor keep memory alive. */
export function finish(): void {
  if (budget.bytes > 0) noteAllocation(budget.bytes);
  resetBudget();
  run.KEYS = noArguments;
  run.ARGV = noArguments;
  forgetMemory();
  forgetIdentities();
  forgetJsonSettings();
  forgetPatterns();
  forgetLongKeys();
  forgetCoroutine();
  forgetFrames();
  forgetTailCalls();
}
