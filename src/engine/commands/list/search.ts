import { int64Max } from "../../../base/int64.ts";
import { limits } from "../../../base/limits.ts";
import { stepsPerElement, stepsPerListRemoval, stepsPerShortElement } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Budget, Steps } from "../../executor/long/budget.ts";
import { runJob, runsInSlices } from "../../executor/long/runner.ts";
import { Span } from "../../storage/trees/item.ts";
import { List } from "../../structures/collections/list.ts";
import { readArgument, readCount, readInteger } from "../shared/arguments.ts";
import { tooLong } from "../shared/element-reply.ts";
import { rejectSyntax, syntaxError } from "../shared/errors.ts";
import { openToRead, openToWrite } from "../shared/lookup.ts";
import { trackedKey } from "../shared/popped-elements.ts";

/** Commands that search a list for an element. */
export const listSearchCommands: EngineCommands = {
  lpos: { run: lpos, since: 4, allocates: "none", event: "none" },
  linsert: { run: linsert, since: 4, allocates: "elements", event: ["list", "linsert"] },
  lrem: { run: lrem, since: 4, allocates: "result", event: ["list", "lrem"] },
};

const list = new List();
const element = new Span();

/**
 * Returns an upper bound on the elements of the open list that a search must visit to find `matches` elements
 * equal to argument `index`. For a long list it probes the first elements: in a queue the match is usually
 * near an end, and then the command need not run in time slices.
 */
function searchLengthOf(x: Execution, index: number, matches: number, isFromEnd: boolean): number {
  const { count } = list;
  if (!runsInSlices(x, count, 0) || matches > limits.elementsPerSlice) return count;
  readArgument(x, index, element);
  for (let passed = 0, found = 0; passed < limits.elementsPerSlice; passed++) {
    step(list, passed, isFromEnd);
    if (list.isAt(element) && ++found === matches) return passed + 1;
  }
  return count;
}

/** Moves to the next element of a search that has visited `passed` elements. */
function step(opened: List, passed: number, isFromEnd: boolean): void {
  if (passed === 0) opened.elements.seekRank(isFromEnd ? opened.count - 1 : 0);
  else if (isFromEnd) opened.elements.back();
  else opened.next();
}

/**
 * Returns the CPU cost, in the steps of costs.ts, of comparing an element with the search value. The cost per
 * byte is low, because most elements differ in their length or first bytes.
 */
function stepsToCompare({ length }: Span): number {
  return stepsPerElement + (length >>> 5);
}

function linsert(x: Execution): void {
  if (!x.args.is(2, "after") && !x.args.is(2, "before")) {
    x.out.error(syntaxError);
    return;
  }
  if (!openToWrite(x, list)) return;
  if (list.count === 0) x.out.integer(0);
  else
    runJob(x, {
      isolation: "write",
      collection: list,
      elements: searchLengthOf(x, 3, 1, false),
      steps: insertAtPivot,
    });
}

function* insertAtPivot(x: Execution, budget: Budget, opened: List): Steps {
  const pivot = readArgument(x, 3, new Span());
  for (let rank = 0; rank < opened.count; rank++) {
    if (budget.spendOnElement(stepsToCompare(pivot))) yield;
    step(opened, rank, false);
    if (!opened.isAt(pivot)) continue;
    opened.insert(x.args.is(2, "after") ? rank + 1 : rank, readArgument(x, 4, element));
    x.out.integer(opened.count);
    return;
  }
  x.out.integer(-1);
}

function lrem(x: Execution): void {
  const wanted = readInteger(x, 2);
  if (wanted === undefined || !openToWrite(x, list)) return;
  const most = wanted === 0 ? Number.POSITIVE_INFINITY : Math.abs(Number(wanted));
  runJob(x, {
    isolation: "write",
    collection: list,
    elements: searchLengthOf(x, 3, Math.min(list.count, most), wanted < 0),
    steps: (own, budget, opened) => removeEqual(own, budget, opened, most, wanted < 0),
  });
}

/** Removes up to `most` elements that equal argument 3, searching from the head or from the tail. */
function* removeEqual(x: Execution, budget: Budget, opened: List, most: number, isFromEnd: boolean): Steps {
  const { elements } = opened;
  const needle = readArgument(x, 3, new Span());
  const removable = Math.min(opened.count, most);
  let removed = 0;
  elements.seekRank(isFromEnd ? opened.count : 0);
  while (removed < removable && (isFromEnd ? elements.back() : elements.isAtElement)) {
    if (budget.spendOnElement(stepsToCompare(needle))) yield;
    if (opened.isAt(needle)) {
      const { rank } = elements;
      elements.remove();
      removed++;
      x.work += stepsPerListRemoval;
      elements.seekRank(rank);
    } else if (!isFromEnd) elements.forward();
  }
  const key = removed < most ? trackedKey(x) : undefined;
  if (key !== undefined)
    x.state.returns.removed(key, x.args.text(3), Number.isFinite(most) ? most - removed : 0, false);
  x.out.integer(removed);
}

/** The options of LPOS. */
interface Search {
  /** RANK: the first match to return, starting at 1. A negative rank searches from the end. */
  rank: number;
  /**
   * COUNT: how many matches to return as an array, or 0 for all. Undefined for a single match without an
   * array.
   */
  count: number | undefined;
  /** MAXLEN: how many elements to compare, or 0 for all. */
  most: number;
}

function lpos(x: Execution): void {
  const search = readSearch(x);
  if (search === undefined || !openToRead(x, list)) return;
  const { rank, count = 1, most } = search;
  const reach = searchLengthOf(x, 2, Math.abs(rank) - 1 + (count || list.count), rank < 0);
  runJob(x, {
    isolation: "snapshot",
    collection: list,
    elements: Math.min(reach, most || reach),
    steps: (own, budget, opened) => replyMatches(own, budget, opened, search),
  });
}

function* replyMatches(x: Execution, budget: Budget, opened: List, search: Search): Steps {
  const { out } = x;
  const found = yield* findMatches(x, budget, opened, search);
  // In RESP, each index takes its digits plus a colon and CRLF.
  if (found.length * (String(opened.count).length + 3) > x.state.limits.listingBytesMax) {
    out.error(tooLong(x, "use COUNT"));
    return;
  }
  if (search.count !== undefined) out.array(found.length);
  else if (found.length === 0) out.null();
  for (let i = 0; i < found.length; i++) {
    if (budget.spendUncounted(stepsPerShortElement)) yield;
    out.integer(found[i]!);
  }
}

/** Finds the indexes of matches. */
function* findMatches(
  x: Execution,
  budget: Budget,
  opened: List,
  { rank, count = 1, most }: Search,
): Steps<number[]> {
  const isFromEnd = rank < 0;
  const compared = Math.min(most || opened.count, opened.count);
  // More matches would not fit in a reply, where an index takes at least 4 bytes. The bound 2^26 keeps the
  // array within the size that V8 supports. It truncates no reply: in a list that long, an index counts as 11
  // bytes, so `replyMatches` rejects that many.
  const wanted = Math.min(count || opened.count, x.state.limits.listingBytesMax / 4 + 1, 2 ** 26);
  const needle = readArgument(x, 2, new Span());
  const found: number[] = [];
  let skipped = Math.abs(rank) - 1;
  for (let passed = 0; passed < compared && found.length < wanted; passed++) {
    if (budget.spendOnElement(stepsToCompare(needle))) yield;
    step(opened, passed, isFromEnd);
    if (opened.isAt(needle) && skipped-- <= 0) found.push(isFromEnd ? opened.count - passed - 1 : passed);
  }
  return found;
}

/** Reads the options of LPOS. Replies with an error and returns undefined on invalid input. */
function readSearch(x: Execution): Search | undefined {
  const { args } = x;
  const search: Search = { rank: 1, count: undefined, most: 0 };
  for (let i = 3; i < args.count; i += 2) {
    if (i + 1 === args.count) return rejectSyntax(x);
    if (args.is(i, "rank")) {
      const rank = readRank(x, i + 1);
      if (rank === undefined) return undefined;
      search.rank = rank;
    } else if (args.is(i, "count")) {
      search.count = readCount(x, i + 1, 0, "ERR COUNT can't be negative");
      if (search.count === undefined) return undefined;
    } else if (args.is(i, "maxlen")) {
      const most = readCount(x, i + 1, 0, "ERR MAXLEN can't be negative");
      if (most === undefined) return undefined;
      search.most = most;
    } else return rejectSyntax(x);
  }
  return search;
}

/** Reads the value of LPOS's RANK option. Replies with an error and returns undefined on invalid input. */
function readRank(x: Execution, index: number): number | undefined {
  const rank = readInteger(x, index);
  if (rank === undefined) return undefined;
  if (rank !== 0 && rank >= -int64Max) return Number(rank);
  x.out.error(
    rank === 0
      ? "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list"
      : `ERR value is out of range, value must between ${-int64Max} and ${int64Max}`,
  );
  return undefined;
}
