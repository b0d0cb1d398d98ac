import { stepsPerListEnd } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import { setEvent } from "../../executor/events.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Budget, Steps } from "../../executor/long/budget.ts";
import { cappedPopCount, runJob } from "../../executor/long/runner.ts";
import { Span } from "../../storage/trees/item.ts";
import { List } from "../../structures/collections/list.ts";
import { readArgument, readCount, sameArguments } from "../shared/arguments.ts";
import { ElementReply } from "../shared/element-reply.ts";
import { rejectSyntax, wrongArity } from "../shared/errors.ts";
import { openToWrite } from "../shared/lookup.ts";
import { type MultiPop, readMultiPop } from "../shared/multi-pop.ts";
import { replySpan } from "../shared/reply.ts";
import { removeElements } from "../sorted-set/range-removal.ts";

/** Commands that push to an end of a list, pop from one, or both. */
export const listEndCommands: EngineCommands = {
  lpush: { run: (x) => push(x, "left", true), since: 4, allocates: "elements", event: ["list", "lpush"] },
  rpush: { run: (x) => push(x, "right", true), since: 4, allocates: "elements", event: ["list", "rpush"] },
  lpushx: { run: (x) => push(x, "left", false), since: 4, allocates: "elements", event: ["list", "lpush"] },
  rpushx: { run: (x) => push(x, "right", false), since: 4, allocates: "elements", event: ["list", "rpush"] },
  lpop: { run: (x) => pop(x, "left"), since: 4, allocates: "elements", event: ["list", "lpop"] },
  rpop: { run: (x) => pop(x, "right"), since: 4, allocates: "elements", event: ["list", "rpop"] },
  lmpop: { run: lmpop, since: 4, allocates: "elements", event: ["list", "lpop"] },
  lmove: { run: lmove, since: 4, allocates: "elements", event: ["list", "lpush"] },
  rpoplpush: {
    run: (x) => moveOrNull(x, "right", "left"),
    since: 4,
    allocates: "elements",
    event: ["list", "lpush"],
  },
};

export type End = "left" | "right";
export const ends: readonly End[] = ["left", "right"];

const list = new List();
/** The destination list of LMOVE. */
const target = new List();
const element = new Span();

/**
 * Pushes the elements one by one, so LPUSH reverses their order. `creates` is false for LPUSHX and RPUSHX.
 */
function push(x: Execution, end: End, creates: boolean): void {
  if (!openToWrite(x, list)) return;
  const { args } = x;
  if (creates || list.count > 0) {
    if (args.count > 3) list.elements.expect(args.to - args.start[2]!);
    list.insert(end === "left" ? 0 : list.count, readArgument(x, 2, element));
    for (let i = 3; i < args.count; i++) list.insertBeside(readArgument(x, i, element), end === "right");
    x.extraWork += (args.count - 3) * stepsPerListEnd;
  }
  x.out.integer(list.count);
}

function pop(x: Execution, end: End): void {
  const { args, out } = x;
  if (args.count > 3) {
    wrongArity(x);
    return;
  }
  const isOne = args.count === 2;
  const most = isOne ? 1 : readCount(x, 2, 0, "ERR value is out of range, must be positive");
  if (most === undefined || !openToWrite(x, list)) return;
  if (list.count === 0) {
    if (isOne) out.null();
    else out.nullArray();
  } else if (isOne) {
    const rank = rankAt(end);
    replySpan(x, list.readAt(rank, element));
    x.work += element.length;
    list.remove(rank, 1);
  } else take(x, end, most, 0);
}

/** The rank of the element at one end of the open list. */
function rankAt(end: End): number {
  return end === "left" ? 0 : list.count - 1;
}

/**
 * Pops up to `most` elements from the open list and replies with them as an array, in the order in which they
 * are popped. If `key` is not 0, the reply is a pair of the key in that argument and the array. If the reply
 * would be too long, replies with an error and removes nothing.
 */
function take(x: Execution, end: End, most: number, key: number): void {
  const count = Math.min(most, list.count);
  x.extraWork += count * stepsPerListEnd;
  runJob(x, {
    isolation: "write",
    collection: list,
    elements: count,
    from: end === "left" ? 0 : list.count - count,
    event: end === "left" ? "lpop" : "rpop",
    steps: (own, budget, opened) => replyAndRemove(own, budget, opened, end, count, key),
  });
}

function* replyAndRemove(
  x: Execution,
  budget: Budget,
  opened: List,
  end: End,
  count: number,
  key: number,
): Steps {
  const reply = new ElementReply("take fewer elements at a time");
  reply.begin(x);
  if (key > 0) {
    x.out.array(2);
    replySpan(x, readArgument(x, key, element));
  }
  x.out.array(count);
  opened.elements.seekRank(end === "left" ? 0 : opened.count - 1);
  for (let done = 0; done < count; done++) {
    if (budget.isSpent()) yield;
    if (!reply.write(opened.read(element))) return;
    if (end === "left") opened.next();
    else opened.elements.back();
  }
  yield* removeElements(opened, end === "left" ? 0 : opened.count - count, count);
}

function lmpop(x: Execution): void {
  const wanted = readMultiPop(x, 1, ends);
  if (wanted !== undefined && !popFirst(x, wanted)) x.out.nullArray();
}

/**
 * Pops elements from the first non-empty list, and replies with its key and the elements. Returns false, and
 * writes no reply, if all lists are empty.
 */
export function popFirst(x: Execution, { firstKey, endKey, end, most }: MultiPop<End>): boolean {
  for (let key = firstKey; key < endKey; key++) {
    if (!openToWrite(x, list, key)) return true;
    if (list.count === 0) continue;
    take(x, end, cappedPopCount(x, most), key);
    return true;
  }
  return false;
}

function lmove(x: Execution): void {
  const from = readEnd(x, 3);
  const to = from && readEnd(x, 4);
  if (from !== undefined && to !== undefined) moveOrNull(x, from, to);
}

function moveOrNull(x: Execution, from: End, to: End): void {
  if (!move(x, from, to)) x.out.null();
}

/** Reads LEFT or RIGHT. If it is neither, replies with an error and returns undefined. */
export function readEnd(x: Execution, index: number): End | undefined {
  if (x.args.is(index, "left")) return "left";
  return x.args.is(index, "right") ? "right" : rejectSyntax(x);
}

/**
 * Moves an element from an end of the list at the first key to an end of the list at the second key, and
 * replies with it. Returns false, and writes no reply, if the first list is empty.
 */
export function move(x: Execution, from: End, to: End): boolean {
  if (!openToWrite(x, list)) return true;
  if (list.count === 0) return false;
  if (!openToWrite(x, target, 2)) return true;
  list.readAt(rankAt(from), element);
  x.work += element.length;
  const isSame = sameArguments(x, 1, 2);
  // Copy the element, because inserting into the same list may overwrite its bytes.
  if (isSame) element.set(element.copy(), 0, element.length);
  replySpan(x, element);
  // Push before popping, so that rotating a list of one element keeps the key and its TTL. Redis reports the
  // events in this order too.
  setEvent(x, to === "left" ? "lpush" : "rpush");
  target.insert(to === "left" ? 0 : target.count, element);
  setEvent(x, from === "left" ? "lpop" : "rpop");
  if (isSame) list.open(x, 1);
  list.remove(rankAt(from), 1);
  return true;
}
