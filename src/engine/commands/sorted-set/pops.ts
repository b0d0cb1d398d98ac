import { stepsPerChange } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Budget, Steps } from "../../executor/long/budget.ts";
import { cappedPopCount, runJob } from "../../executor/long/runner.ts";
import { Span } from "../../storage/trees/item.ts";
import { SortedSet } from "../../structures/collections/sorted-set.ts";
import { readArgument, readCount } from "../shared/arguments.ts";
import { syntaxError } from "../shared/errors.ts";
import { openToWrite } from "../shared/lookup.ts";
import { type MultiPop, readMultiPop } from "../shared/multi-pop.ts";
import { replySpan } from "../shared/reply.ts";
import { MemberReply } from "./member-reply.ts";
import { removeMembers } from "./range-removal.ts";

/** Commands that pop the members with the lowest or highest scores. */
export const sortedSetPopCommands: EngineCommands = {
  zpopmin: { run: (x) => pop(x, false), since: 4, allocates: "result", event: ["zset", "zpopmin"] },
  zpopmax: { run: (x) => pop(x, true), since: 4, allocates: "result", event: ["zset", "zpopmax"] },
  zmpop: { run: zmpop, since: 4, allocates: "result", event: ["zset", "zpopmin"] },
};

type ScoreEnd = "min" | "max";
export const scoreEnds: readonly ScoreEnd[] = ["min", "max"];

const zset = new SortedSet();
const member = new Span();

/** ZPOPMIN and ZPOPMAX key [count]. */
function pop(x: Execution, isMax: boolean): void {
  const { args, out } = x;
  if (args.count > 3) {
    out.error(syntaxError);
    return;
  }
  const hasCount = args.count === 3;
  const count = hasCount ? readCount(x, 2, 0, "ERR value is out of range, must be positive") : 1;
  if (count !== undefined && openToWrite(x, zset))
    take(x, { most: count, isMax, isNested: hasCount && out.protocol > 2, key: 0 });
}

/** ZMPOP numkeys key [key ...] <MIN | MAX> [COUNT count]. */
function zmpop(x: Execution): void {
  const wanted = readMultiPop(x, 1, scoreEnds);
  if (wanted !== undefined && !popMembers(x, wanted)) x.out.nullArray();
}

/**
 * Pops members from the first non-empty sorted set, and replies with its key and the members. Returns false,
 * and writes no reply, if all sets are empty.
 */
export function popMembers(x: Execution, { firstKey, endKey, end, most }: MultiPop<ScoreEnd>): boolean {
  for (let key = firstKey; key < endKey; key++) {
    if (!openToWrite(x, zset, key)) return true;
    if (zset.count === 0) continue;
    take(x, { most: cappedPopCount(x, most), isMax: end === "max", isNested: true, key });
    return true;
  }
  return false;
}

/** Specifies which members to pop from one sorted set, and the format of the reply. */
interface PopRequest {
  readonly most: number;
  readonly isMax: boolean;
  /** Whether each member is written as a [member, score] pair. */
  readonly isNested: boolean;
  /** The argument index of the key to write before the members, or 0 for none. */
  readonly key: number;
}

/** Pops members from the open sorted set, and replies with the members and their scores. */
function take(x: Execution, taking: PopRequest): void {
  const elements = Math.min(taking.most, zset.count);
  runJob(x, {
    isolation: "write",
    collection: zset,
    elements,
    // Only BZMPOP needs a cost estimate up front. The other pops run in time slices, or are aborted with
    // their transaction when it exceeds its work limit.
    work: x.command.name === "bzmpop" ? elements * stepsPerChange : 0,
    from: taking.isMax ? zset.count - elements : 0,
    event: taking.isMax ? "zpopmax" : "zpopmin",
    steps: (own, budget, opened) => replyAndRemove(own, budget, opened, taking),
  });
}

function* replyAndRemove(
  x: Execution,
  budget: Budget,
  opened: SortedSet,
  { most, isMax, isNested, key }: PopRequest,
): Steps {
  const count = Math.min(most, opened.count);
  const start = x.out.length;
  if (key > 0) {
    x.out.array(2);
    replySpan(x, readArgument(x, key, member));
  }
  const reply = new MemberReply();
  reply.begin(x, count, true, isNested, start);
  opened.elements.seekRank(isMax ? opened.count - 1 : 0);
  for (let done = 0; done < count && opened.elements.isAtElement; done++) {
    if (budget.isSpent()) yield;
    opened.readMember(member);
    opened.readScore();
    if (!reply.write(member, opened.score)) return;
    if (isMax) opened.elements.back();
    else opened.elements.forward();
  }
  yield* removeMembers(x, opened, isMax ? opened.count - count : 0, count);
}
