import { limits } from "../../../base/limits.ts";
import type { Blocking, EngineCommands } from "../../executor/engine-command.ts";
import { setEvent } from "../../executor/events.ts";
import type { Execution, Handler } from "../../executor/execution.ts";
import type { ReplyCursor } from "../../state/waiters/reply-cursor.ts";
import { kinds } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import { List } from "../../structures/collections/list.ts";
import { popShare, popUndo, readTimeout, waitFor, waitsForOffer } from "../internal/waits.ts";
import { readArgument, sameArguments } from "../shared/arguments.ts";
import { openToWrite } from "../shared/lookup.ts";
import { forKey, readMultiPop } from "../shared/multi-pop.ts";
import { replySpan } from "../shared/reply.ts";
import { type End, ends, move, popFirst, readEnd } from "./push-pop.ts";

/** The blocking list commands. */
export const listWaitCommands: EngineCommands = {
  blpop: { ...popping("left"), since: 7, allocates: "elements", event: ["list", "lpop"] },
  brpop: { ...popping("right"), since: 7, allocates: "elements", event: ["list", "rpop"] },
  blmpop: {
    run: blmpop,
    serve: (x, key, shares) => popFirst(x, forKey(readMultiPop(x, 2, ends)!, key, shares)),
    share: popShare(kinds.list, (x) => readMultiPop(x, 2, ends)!.most),
    undo: popUndo((x, key, reply) => pushBack(x, key, reply, readMultiPop(x, 2, ends)!.end)),
    giveBack: (key, [elements], args) => [
      args.is(3 + Number(args.text(2)), "left") ? "LPUSH" : "RPUSH",
      key,
      ...(elements as Buffer[]).toReversed(),
    ],
    since: 7,
    allocates: "elements",
    event: ["list", "lpop"],
  },
  blmove: {
    run: blmove,
    serve: (x) => move(x, readEnd(x, 3)!, readEnd(x, 4)!),
    undo: popUndo((x, _, reply) => moveBack(x, reply.bulk(), readEnd(x, 3)!, readEnd(x, 4)!)),
    share: popShare(kinds.list),
    giveBack: "nothing",
    since: 7,
    allocates: "elements",
    event: ["list", "lpush"],
  },
  brpoplpush: {
    run: (x) => moveOrWait(x, "right", "left"),
    serve: (x) => move(x, "right", "left"),
    undo: popUndo((x, _, reply) => moveBack(x, reply.bulk(), "right", "left")),
    share: popShare(kinds.list),
    giveBack: "nothing",
    since: 7,
    allocates: "elements",
    event: ["list", "lpush"],
  },
};

const list = new List();
const element = new Span();

/** BLPOP and BRPOP key [key ...] timeout. */
function popping(end: End): Blocking & { run: Handler } {
  return {
    run: (x) => {
      const endKey = x.args.count - 1;
      const timeoutMs = readTimeout(x, endKey);
      if (timeoutMs === undefined) return;
      const wanted = { kind: kinds.list, firstKey: 1, endKey, timeoutMs };
      if (waitsForOffer(x, wanted)) return;
      for (let key = 1; key < endKey; key++) if (popOne(x, key, end)) return;
      waitFor(x, wanted);
    },
    serve: (x, key) => popOne(x, key, end),
    undo: popUndo((x, key, reply) => pushBack(x, key, reply, end)),
    share: popShare(kinds.list),
    giveBack: (key, [element]) => [end === "left" ? "LPUSH" : "RPUSH", key, element as Buffer],
  };
}

/**
 * Pops an element from the list in argument `key`, and replies with the key and the element. Returns false,
 * and writes no reply, if the list is empty.
 */
function popOne(x: Execution, key: number, end: End): boolean {
  if (!openToWrite(x, list, key)) return true;
  if (list.count === 0) return false;
  const rank = end === "left" ? 0 : list.count - 1;
  x.out.array(2);
  replySpan(x, readArgument(x, key, element));
  replySpan(x, list.readAt(rank, element));
  x.work += element.length;
  list.remove(rank, 1);
  return true;
}

/** BLMPOP timeout numkeys key [key ...] <LEFT | RIGHT> [COUNT count]. */
function blmpop(x: Execution): void {
  const pop = readMultiPop(x, 2, ends);
  const timeoutMs = pop && readTimeout(x, 1);
  if (pop === undefined || timeoutMs === undefined) return;
  const wanted = { kind: kinds.list, firstKey: pop.firstKey, endKey: pop.endKey, timeoutMs };
  if (!waitsForOffer(x, wanted) && !popFirst(x, pop)) waitFor(x, wanted);
}

/** BLMOVE source destination <LEFT | RIGHT> <LEFT | RIGHT> timeout. */
function blmove(x: Execution): void {
  const from = readEnd(x, 3);
  const to = from && readEnd(x, 4);
  if (from !== undefined && to !== undefined) moveOrWait(x, from, to);
}

function moveOrWait(x: Execution, from: End, to: End): void {
  const timeoutMs = readTimeout(x, x.args.count - 1);
  if (timeoutMs === undefined) return;
  const wanted = { kind: kinds.list, firstKey: 1, endKey: 2, timeoutMs };
  if (waitsForOffer(x, wanted) || move(x, from, to)) return;
  if (!x.state.waiters.begin(x, wanted)) x.out.null();
}

/** Returns the elements that follow the key in a reply to the end from which they were popped, in their old order. */
function pushBack(x: Execution, key: number, reply: ReplyCursor, end: End): boolean {
  if (!list.open(x, key)) return false;
  reply.bulk();
  push(x, reply.bulk(), end);
  while (!reply.isAtEnd) list.insertBeside(reply.bulk(), end === "left");
  return true;
}

/** Reverts `move`. Returns false if the element is no longer near the end of the destination to which it was pushed. */
function moveBack(x: Execution, moved: Span, from: End, to: End): boolean {
  if (!list.open(x, 1) || !list.open(x, 2)) return false;
  const rank = findFromEnd(moved, to);
  if (rank < 0) return false;
  // Push before removing, so that a rotated list of one element keeps its key and TTL.
  list.open(x, 1);
  push(x, moved, from);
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
