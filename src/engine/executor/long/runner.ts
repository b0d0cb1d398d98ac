import { limits } from "../../../base/limits.ts";
import { stepsPerLookup } from "../../costs.ts";
import { isContained } from "../../structures/added-work.ts";
import type { Elements } from "../../structures/collections/elements.ts";
import { treeBytesOf } from "../../structures/collections/size.ts";
import { setEvent } from "../events.ts";
import type { Execution } from "../execution.ts";
import { abortIfOutOfWork } from "../work.ts";
import { Budget } from "./budget.ts";
import type { Collection, Job, RetryJob } from "./job.ts";
import { runInSlices } from "./slices.ts";

/**
 * Runs a job to completion, runs it in time slices between which other commands execute, or rejects it as too
 * large.
 */
export function runJob<Opened extends Collection | undefined = undefined>(
  x: Execution,
  job: Job<Opened>,
): void {
  if (job.isolation === "retry" && refusesRepeatedKeys(x, job)) return;
  const isSliced = canSlice(x) && isLargeJob(job);
  // A sliced read does not block other commands, so the lookup limit does not apply to it.
  if (job.lookups !== undefined && (!isSliced || x.command.isWrite) && refusesLookups(x, job.lookups)) return;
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

/** Caps the COUNT of BLMPOP and BZMPOP, which never run in slices. */
export function cappedPopCount({ command }: Execution, wanted: number): number {
  return wanted > limits.waitingPopMax && command.flags.includes("blocking") ? limits.waitingPopMax : wanted;
}

/**
 * Adds the cost of `lookups` lookups to `x.work`, for a command that does not run in slices. If they exceed
 * the lookup limit or the work limit, replies with an error and returns false.
 */
export function admitLookups(x: Execution, lookups: number): boolean {
  if (refusesLookups(x, lookups)) return false;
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
  return x.maySlice && x.state.waiters.caller === undefined;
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
  const { event, atOnceMax } = job;
  if (event !== undefined) setEvent(x, event);
  const start = x.out.length;
  const steps = job.steps(x, new Budget(x), job.collection as Opened);
  do {
    if (atOnceMax !== undefined && x.work > atOnceMax.steps) {
      x.out.truncate(start);
      x.out.error(atOnceMax.error);
      return;
    }
  } while (steps.next().done !== true && !abortIfOutOfWork(x, start));
}

/** Replies with an error, and returns true, if `lookups` are more than one command may do. */
function refusesLookups({ command, out }: Execution, lookups: number): boolean {
  if (lookups <= limits.setMembersMax) return false;
  const name = command.name.toUpperCase();
  out.error(`TOO_LARGE ${name} may look at ${limits.setMembersMax} members, here it would be ${lookups}`);
  return true;
}

/**
 * Replies with an error and returns true if the command repeats keys of large collections so often that its
 * work is out of proportion to the data.
 */
function refusesRepeatedKeys(x: Execution, { firstKey, endKey }: RetryJob<unknown>): boolean {
  if (endKey - firstKey <= fewKeys || !isContained(x)) return false;
  const { args, keyspace } = x;
  const seen = new Set<number>();
  let bytes = 0;
  for (let key = firstKey; key < endKey; key++) {
    const handle = keyspace.peek(args.bytes, args.start[key]!, args.end[key]!);
    if (seen.has(handle)) bytes += treeBytesOf(keyspace, handle);
    else if (handle !== 0) seen.add(handle);
  }
  if (bytes <= limits.repeatedBytesMax) return false;
  x.out.error(
    `TOO_LARGE ${x.command.name.toUpperCase()} would read more than ${limits.repeatedBytesMax} bytes from repeated keys: name each key once`,
  );
  return true;
}

/**
 * Maximum number of keys for which repeated keys are not checked, since they multiply the work only by a
 * small factor.
 */
const fewKeys = 8;
