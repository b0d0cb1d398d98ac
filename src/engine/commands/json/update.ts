import type { IntList } from "../../../json/int-list.ts";
import { type NodeType, typeAt } from "../../../json/node.ts";
import type { Path } from "../../../json/path/path.ts";
import type { Execution } from "../../executor/execution.ts";
import { missingKey, missingPath } from "./errors.ts";
import type { Workspace } from "./execute.ts";
import { commitEdit, openDocument, select } from "./stored.ts";

/** A write that changes each value of some types that a path selects, and has one result for each. */
export interface Update {
  readonly types: readonly NodeType[];
  /**
   * Adds the changes for the value at `at` to `w.edit`. A path can select a value several `times`; it is then changed that
   * often, with one call of `report` each.
   */
  plan(at: number, times: number, report: (result: number) => void): void;
}

interface Reply {
  /** Completes the error for a legacy path that selects no suitable value. */
  readonly otherwise: string;
  /** Replies with a result other than `noResult`. The default is an integer. */
  reply?(result: number): void;
}

/** The results of a match that has another type, and of one that has nothing to return. Both are replied as null. */
const unsuitable = -1;
export const noResult = -2;

/** Executes an update of the first key. Replies with all results, or with the last one for a legacy path. */
export function update(x: Execution, w: Workspace, path: Path, change: Update & Reply): void {
  const { out } = x;
  const handle = planUpdate(x, w, path, change);
  const reply = (result: number): void => {
    w.countReply(0);
    if (result < 0) out.null();
    else if (change.reply === undefined) out.integer(result);
    else change.reply(result);
  };
  if (path.isLegacy) {
    const result = lastResult(w);
    if (result === undefined) throw missingPath(change.otherwise);
    reply(result);
  } else {
    out.array(w.results.length);
    for (let i = 0; i < w.results.length; i++) reply(w.results.at(i));
  }
  commitEdit(x, w, handle);
}

/**
 * The first part of `update`, for a command with its own reply. Fills `w.results`, where a negative number is no result.
 * Returns the record handle for `commitEdit`.
 */
export function planUpdate(x: Execution, w: Workspace, path: Path, change: Update): number {
  const handle = openDocument(x, w);
  if (handle === 0) throw missingKey();
  const { results, edit } = w;
  const matches = select(w, path);
  for (let i = 0; i < matches.length; i++) results.push(unsuitable);
  forEachDistinct(w, matches, (at, times, nextMatch) => {
    if (change.types.includes(typeAt(edit.bytes, at)))
      change.plan(at, times, (result) => results.set(nextMatch(), result));
  });
  return handle;
}

/** Returns the result of the last match that has a suitable type, if there is one. */
export function lastResult({ results }: Workspace): number | undefined {
  for (let i = results.length - 1; i >= 0; i--) if (results.at(i) !== unsuitable) return results.at(i);
  return undefined;
}

/**
 * Visits each selected value once, from the end of the document, so that a value comes before those that contain it.
 * `nextMatch` returns its `times` positions in `matches`, one after another.
 */
export function forEachDistinct(
  { meter }: Workspace,
  matches: IntList,
  visit: (at: number, times: number, nextMatch: () => number) => void,
): void {
  const order = matches.sortedRows(1, meter);
  const matchAt = (rank: number): number => (order === undefined ? rank : order[rank]!);
  let next = 0;
  const nextMatch = (): number => matchAt(next++);
  for (let end = matches.length; end > 0;) {
    const at = matches.at(matchAt(end - 1));
    let first = end - 1;
    while (first > 0 && matches.at(matchAt(first - 1)) === at) first--;
    next = first;
    visit(at, end - first, nextMatch);
    end = first;
  }
}
