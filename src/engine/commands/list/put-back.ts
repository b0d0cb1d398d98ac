import { limits } from "../../../base/limits.ts";
import { setEvent } from "../../executor/events.ts";
import type { Execution } from "../../executor/execution.ts";
import { databaseOf, type Place } from "../../state/returns/place.ts";
import {
  elementId,
  isLeftOf,
  type Pop,
  type ReturnedElement,
} from "../../state/returns/returned-elements.ts";
import type { HeldCommand } from "../../state/waiters/held-replies.ts";
import { placeAt } from "../../state/waiters/waiter.ts";
import { Span } from "../../storage/trees/item.ts";
import { List } from "../../structures/collections/list.ts";
import { sameArguments } from "../shared/arguments.ts";
import type { Restoring } from "../shared/popped-elements.ts";
import type { End } from "./push-pop.ts";

export interface PoppedElement {
  readonly pop: Pop;
  readonly value: Span;
}

const list = new List();
const listed = new Span();

/**
 * Returns the elements that follow the key in a held reply to the end from which they were popped. No element of the list
 * belongs before them, because every return first undoes the later held pops.
 */
export function pushBack(
  x: Execution,
  key: number,
  { reply, revision }: HeldCommand,
  { filter }: Restoring,
  end: End,
): boolean {
  if (!list.open(x, key)) return false;
  const { count } = list;
  reply.bulk();
  for (let index = 0; !reply.isAtEnd; index++) {
    const value = reply.bulk();
    if (filter.drops(value)) continue;
    if (list.count === count) push(x, value, end);
    else list.insertBeside(value, end === "left");
    if (x.state.rules.guardedReturns && index < limits.returnedElementsMax)
      record(x, key, { pop: { isLeft: end === "left", revision, index }, value });
  }
  return list.count > count;
}

/** Inserts elements that were popped from one end, each in its old position among those that were put back meanwhile. */
export function insertReturned(
  x: Execution,
  key: number,
  popped: readonly PoppedElement[],
  { origin, filter }: Restoring,
): boolean {
  const elements = popped.filter(({ value }) => !filter.drops(value));
  if (elements.length === 0 || !list.open(x, key)) return false;
  const { isLeft } = elements[0]!.pop;
  const atEnd = returnedAtEnd(x, new Set([placeAt(x, key), origin]), elements[0]!.pop);
  setEvent(x, isLeft ? "lpush" : "rpush");
  let depth = 0;
  for (const element of elements) {
    const returning = record(x, key, element);
    while (depth > 0 && isLeftOf(atEnd[depth - 1]!, returning) !== isLeft) depth--;
    while (depth < atEnd.length && isLeftOf(atEnd[depth]!, returning) === isLeft) depth++;
    list.insert(isLeft ? depth : list.count - depth, element.value);
    atEnd.splice(depth++, 0, returning);
  }
  return true;
}

/** Returns the consecutive elements at the end of a pop that were put back after it, starting at that end. The list has had these `names`. */
function returnedAtEnd(
  x: Execution,
  names: ReadonlySet<Place>,
  { isLeft, revision }: Pop,
): ReturnedElement[] {
  const atEnd: ReturnedElement[] = [];
  /** For each hash, the equal elements that were not found in the list yet. */
  const unseen = new Map<number, ReturnedElement[]>();
  for (let depth = 0; depth < Math.min(list.count, limits.returnedElementsMax); depth++) {
    const element = list.readAt(isLeft ? depth : list.count - 1 - depth, listed);
    const ids = [...names].map((name) => elementId(x.keyspace, name, element));
    const hash = ids[0]![2];
    const copies =
      unseen.get(hash) ??
      ids.flatMap((id) => x.state.returns.elements.find(id)).filter(([last]) => last!.returnedAt > revision);
    if (copies.length === 0) break;
    const nearest = copies.reduce((one, other) => (isLeftOf(one, other) === isLeft ? one : other));
    unseen.set(
      hash,
      copies.filter((copy) => copy !== nearest),
    );
    atEnd.push(nearest);
  }
  return atEnd;
}

function record(x: Execution, key: number, { pop, value }: PoppedElement): ReturnedElement {
  const { returns, revision } = x.state;
  return returns.elements.add(elementId(x.keyspace, placeAt(x, key), value), pop, revision + 1);
}

/** Reverts `move`. Returns false if the element is no longer near the end of the destination to which it was pushed. */
export function moveBack(
  x: Execution,
  { reply, revision }: HeldCommand,
  { origin, filter }: Restoring,
  from: End,
  to: End,
): boolean {
  const moved = reply.bulk();
  // The destination has stayed in its database.
  if (databaseOf(origin) !== x.db || filter.drops(moved) || !list.open(x, 1) || !list.open(x, 2))
    return false;
  const rank = findFromEnd(moved, to);
  if (rank < 0) return false;
  // Push before removing, so that a rotated list of one element keeps its key and TTL.
  list.open(x, 1);
  push(x, moved, from);
  if (x.state.rules.guardedReturns)
    record(x, 1, { pop: { isLeft: from === "left", revision, index: 0 }, value: moved });
  list.open(x, 2);
  setEvent(x, "lrem");
  list.remove(from === "left" && sameArguments(x, 1, 2) ? rank + 1 : rank, 1);
  return true;
}

/** Returns the rank of an element near one end of the open list, or -1. */
function findFromEnd(wanted: Span, end: End): number {
  const last = list.count - 1;
  for (let depth = 0; depth <= last && depth < limits.movedElementDepthMax; depth++) {
    if (depth === 0) list.elements.seekRank(end === "left" ? 0 : last);
    else if (end === "left") list.next();
    else list.elements.back();
    if (list.isAt(wanted)) return end === "left" ? depth : last - depth;
  }
  return -1;
}

function push(x: Execution, pushed: Span, end: End): void {
  setEvent(x, end === "left" ? "lpush" : "rpush");
  list.insert(end === "left" ? 0 : list.count, pushed);
}
