import type { Blocking, EngineCommands } from "../../executor/engine-command.ts";
import type { Execution, Handler } from "../../executor/execution.ts";
import { kinds } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import { List } from "../../structures/collections/list.ts";
import { popShare, readTimeout, waitFor, waitsForOffer } from "../internal/waits.ts";
import { readArgument } from "../shared/arguments.ts";
import { openToWrite } from "../shared/lookup.ts";
import { forKey, readMultiPop } from "../shared/multi-pop.ts";
import { popUndo } from "../shared/popped-elements.ts";
import { replySpan } from "../shared/reply.ts";
import { type End, ends, move, popFirst, readEnd } from "./push-pop.ts";
import { moveBack, pushBack } from "./put-back.ts";

/** The blocking list commands. */
export const listWaitCommands: EngineCommands = {
  blpop: { ...popping("left"), since: 7, allocates: "elements", event: ["list", "lpop"] },
  brpop: { ...popping("right"), since: 7, allocates: "elements", event: ["list", "rpop"] },
  blmpop: {
    run: blmpop,
    serve: (x, key, shares) => popFirst(x, forKey(readMultiPop(x, 2, ends)!, key, shares)),
    share: popShare(kinds.list, (x) => readMultiPop(x, 2, ends)!.most),
    undo: popUndo(kinds.list, (x, key, held, restoring) =>
      pushBack(x, key, held, restoring, readMultiPop(x, 2, ends)!.end),
    ),
    returnsTo: (args) => (args.is(3 + Number(args.text(2)), "left") ? "left" : "right"),
    since: 7,
    allocates: "elements",
    event: ["list", "lpop"],
  },
  blmove: {
    run: blmove,
    serve: (x) => move(x, readEnd(x, 3)!, readEnd(x, 4)!),
    undo: popUndo(kinds.list, (x, _, held, restoring) =>
      moveBack(x, held, restoring, readEnd(x, 3)!, readEnd(x, 4)!),
    ),
    share: popShare(kinds.list),
    returnsTo: "nothing",
    since: 7,
    allocates: "elements",
    event: ["list", "lpush"],
  },
  brpoplpush: {
    run: (x) => moveOrWait(x, "right", "left"),
    serve: (x) => move(x, "right", "left"),
    undo: popUndo(kinds.list, (x, _, held, restoring) => moveBack(x, held, restoring, "right", "left")),
    share: popShare(kinds.list),
    returnsTo: "nothing",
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
    undo: popUndo(kinds.list, (x, key, held, restoring) => pushBack(x, key, held, restoring, end)),
    share: popShare(kinds.list),
    returnsTo: () => end,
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
