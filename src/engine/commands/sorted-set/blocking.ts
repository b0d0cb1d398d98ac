import { stepsPerHashedByte } from "../../costs.ts";
import type { Blocking, EngineCommands } from "../../executor/engine-command.ts";
import { setEvent } from "../../executor/events.ts";
import type { Execution, Handler } from "../../executor/execution.ts";
import type { HeldCommand } from "../../state/waiters/held-replies.ts";
import type { ReplyCursor } from "../../state/waiters/reply-cursor.ts";
import { kinds } from "../../storage/trees/head.ts";
import { Span } from "../../storage/trees/item.ts";
import { SortedSet } from "../../structures/collections/sorted-set.ts";
import { popShare, readTimeout, waitFor, waitsForOffer } from "../internal/waits.ts";
import { readArgument } from "../shared/arguments.ts";
import { openToWrite } from "../shared/lookup.ts";
import { forKey, readMultiPop } from "../shared/multi-pop.ts";
import { popUndo, type Restoring } from "../shared/popped-elements.ts";
import { replySpan } from "../shared/reply.ts";
import { popMembers, scoreEnds } from "./pops.ts";

/** The blocking sorted set commands. */
export const sortedSetWaitCommands: EngineCommands = {
  bzpopmin: { ...popping(false), since: 7, allocates: "elements", event: ["zset", "zpopmin"] },
  bzpopmax: { ...popping(true), since: 7, allocates: "elements", event: ["zset", "zpopmax"] },
  bzmpop: {
    run: bzmpop,
    serve: (x, key, shares) => popMembers(x, forKey(readMultiPop(x, 2, scoreEnds)!, key, shares)),
    share: popShare(kinds.zset, (x) => readMultiPop(x, 2, scoreEnds)!.most),
    undo: popUndo(kinds.zset, addHeld),
    returnsTo: () => "scores",
    since: 7,
    allocates: "result",
    event: ["zset", "zpopmin"],
  },
};

const zset = new SortedSet();
const member = new Span();

/** BZPOPMIN and BZPOPMAX key [key ...] timeout. */
function popping(isMax: boolean): Blocking & { run: Handler } {
  return {
    run: (x) => {
      const endKey = x.args.count - 1;
      const timeoutMs = readTimeout(x, endKey);
      if (timeoutMs === undefined) return;
      const wanted = { kind: kinds.zset, firstKey: 1, endKey, timeoutMs };
      if (waitsForOffer(x, wanted)) return;
      for (let key = 1; key < endKey; key++) if (popOne(x, key, isMax)) return;
      waitFor(x, wanted);
    },
    serve: (x, key) => popOne(x, key, isMax),
    share: popShare(kinds.zset),
    undo: popUndo(kinds.zset, addHeld),
    returnsTo: () => "scores",
  };
}

/**
 * Pops a member from a sorted set, and replies with key, member and score. Returns false, and writes no
 * reply, if the set is empty.
 */
function popOne(x: Execution, key: number, isMax: boolean): boolean {
  if (!openToWrite(x, zset, key)) return true;
  if (zset.count === 0) return false;
  const first = isMax ? zset.count - 1 : 0;
  x.out.array(3);
  replySpan(x, readArgument(x, key, member));
  zset.forEach(first, first + 1, false, (popped, score) => {
    x.work += popped.length * (1 + stepsPerHashedByte);
    replySpan(x, popped);
    x.out.double(score);
    return true;
  });
  zset.removeRange(first, 1);
  return true;
}

/** BZMPOP timeout numkeys key [key ...] <MIN | MAX> [COUNT count]. */
function bzmpop(x: Execution): void {
  const pop = readMultiPop(x, 2, scoreEnds);
  const timeoutMs = pop && readTimeout(x, 1);
  if (pop === undefined || timeoutMs === undefined) return;
  const wanted = { kind: kinds.zset, firstKey: pop.firstKey, endKey: pop.endKey, timeoutMs };
  if (!waitsForOffer(x, wanted) && !popMembers(x, pop)) waitFor(x, wanted);
}

function addHeld(x: Execution, key: number, { reply }: HeldCommand, restoring: Restoring): boolean {
  return addBack(x, key, membersOf(reply), restoring);
}

/** The members and scores that follow the key in a reply. */
function* membersOf(reply: ReplyCursor): Iterable<[Span, number]> {
  reply.bulk();
  while (!reply.isAtEnd) yield [reply.bulk(), reply.score()];
}

/** Puts popped members back. One that was added again meanwhile keeps its newer score. */
export function addBack(
  x: Execution,
  key: number,
  members: Iterable<[Span, number]>,
  { filter }: Restoring,
): boolean {
  if (!zset.open(x, key)) return false;
  setEvent(x, "zadd");
  let isRestored = false;
  for (const [popped, score] of members) {
    if (filter.drops(popped)) continue;
    isRestored = true;
    if (!zset.find(popped)) zset.set(popped, score);
  }
  return isRestored;
}
