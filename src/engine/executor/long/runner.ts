import { limits } from "../../../base/limits.ts";
import { stepsPerLookup } from "../../costs.ts";
import type { Elements } from "../../structures/collections/elements.ts";
import { refusesMemory, refusesWork } from "../command-work.ts";
import { setEvent } from "../events.ts";
import type { Execution } from "../execution.ts";
import { abortIfOutOfWork } from "../work.ts";
import { Budget } from "./budget.ts";
import type { Collection, Job } from "./job.ts";
import { runInSlices } from "./slices.ts";

/**
 * Runs a job to completion, runs it in time slices between which other commands execute, or rejects it as too
 * large.
 */
export function runJob<Opened extends Collection | undefined = undefined>(
  x: Execution,
  job: Job<Opened>,
): void {
  const isSliced = canSlice(x) && isLargeJob(job);
  // A sliced read does not block other commands, so the lookup limit does not apply to it.
  if (job.lookups !== undefined && (!isSliced || x.command.isWrite) && refusesLookups(x, job.lookups)) return;
  if (job.work !== undefined && refusesWork(x, job.work, isSliced)) return;
  if (isSliced) runInSlices(x, job);
  else runToCompletion(x, job);
}

/** Whether `runJob` would slice a job of this size. For handlers that have a faster, unsliced path. */
export function runsInSlices(x: Execution, elements: number, bytes: number): boolean {
  return canSlice(x) && isLarge(elements, bytes);
}

/** Like `runsInSlices`, for `count` elements starting at rank `from`. Moves the cursor of `elements`. */
export function runsRangeInSlices(x: Execution, elements: Elements, from: number, count: number): boolean {
  return elements.isTree && canSlice(x) && isLargeRange(elements, from, count);
}

/**
 * Returns how many elements a handler may visit inline before it must pass the rest to `runJob`. For handlers
 * that cannot predict their work.
 */
export function elementsBeforeSlices(x: Execution): number {
  return canSlice(x) ? limits.elementsAtOnce : Number.POSITIVE_INFINITY;
}

/** Caps the COUNT of BLMPOP and BZMPOP under engine versions before 8. */
export function cappedPopCount({ command, state }: Execution, wanted: number): number {
  const { waitingPopMax } = state.limits;
  return wanted > waitingPopMax && command.flags.includes("blocking") ? waitingPopMax : wanted;
}

/**
 * Adds the cost of `lookups` lookups to `x.work`, for a command that does not run in slices. If they exceed
 * the lookup limit or the work limit, replies with an error and returns false.
 */
export function admitLookups(x: Execution, lookups: number): boolean {
  if (refusesLookups(x, lookups) || refusesWork(x, lookups * stepsPerLookup)) return false;
  x.work += lookups * stepsPerLookup;
  return !abortIfOutOfWork(x);
}

/** Whether `elements` with `bytes` in total are too much for one event loop iteration. */
export function isLarge(elements: number, bytes: number): boolean {
  return elements > limits.elementsAtOnce || bytes > limits.elementBytesAtOnce;
}

/** Like `isLarge`, for `count` elements starting at rank `from`. Moves the cursor of `elements`. */
export function isLargeRange(elements: Elements, from: number, count: number): boolean {
  return isLarge(count, 0) || elements.countWithin(from, count, limits.elementBytesAtOnce) < count;
}

/**
 * Whether the command may run in slices: not inside a transaction, a script or KVORUM WAIT (a blocking
 * command).
 */
function canSlice(x: Execution): boolean {
  return x.maySlice && x.state.waiters.call.caller === undefined;
}

function isLargeJob({ elements, bytes = 0, collection, from }: Job<Collection | undefined>): boolean {
  if (collection === undefined) return isLarge(elements, bytes);
  const opened = collection.elements;
  if (!opened.isTree || elements <= 1) return false;
  if (from !== undefined) return isLargeRange(opened, from, elements);
  return isLarge(elements, (elements * opened.bytes) / opened.count);
}

/** Runs a job to completion. No other command executes at a yield; only the work limits are checked there. */
function runToCompletion<Opened extends Collection | undefined>(x: Execution, job: Job<Opened>): void {
  if (job.event !== undefined) setEvent(x, job.event);
  const start = x.out.length;
  const steps = job.steps(x, new Budget(x), job.collection as Opened);
  while (steps.next().done !== true) {
    if (abortIfOutOfWork(x, start)) return;
    if (job.isolation === "retry" && job.isReading && refusesMemory(x, job.workingBytes)) return;
    // A write must not stop halfway, unless a transaction rolls it back.
    if (!x.command.isWrite && refusesWork(x, 0, false, start)) return;
  }
}

/** Replies with an error, and returns true, if `lookups` are more than one command may do. */
function refusesLookups({ command, out, state }: Execution, lookups: number): boolean {
  const { setMembersMax } = state.limits;
  if (lookups <= setMembersMax) return false;
  const name = command.name.toUpperCase();
  out.error(`TOO_LARGE ${name} may look at ${setMembersMax} members, here it would be ${lookups}`);
  return true;
}
