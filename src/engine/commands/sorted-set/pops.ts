import { stepsPerChange } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Budget, Steps } from "../../executor/long/budget.ts";
import { cappedPopCount, runJob } from "../../executor/long/runner.ts";
import { Span } from "../../storage/trees/item.ts";
import { SortedSet } from "../../structures/collections/sorted-set.ts";
import { readArgument, readCount } from "../shared/arguments.ts";
import { rejectSyntax, syntaxError, wrongType } from "../shared/errors.ts";
import { openToWrite } from "../shared/lookup.ts";
import { replySpan } from "../shared/reply.ts";
import { MemberReply } from "./member-reply.ts";
import { removeMembers } from "./range-removal.ts";

/** Commands that pop the members with the lowest or highest scores. */
export const sortedSetPopCommands: EngineCommands = {
  zpopmin: { run: (x) => pop(x, false), since: 4, allocates: "result", event: ["zset", "zpopmin"] },
  zpopmax: { run: (x) => pop(x, true), since: 4, allocates: "result", event: ["zset", "zpopmax"] },
  zmpop: { run: zmpop, since: 4, allocates: "result", event: ["zset", "zpopmin"] },
};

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
  const wanted = readMemberPop(x, 1);
  if (wanted !== undefined && !popMembers(x, wanted)) x.out.nullArray();
}

/** The parsed arguments of ZMPOP and BZMPOP. The keys are the arguments [firstKey, endKey). */
export interface MemberPop {
  readonly firstKey: number;
  readonly endKey: number;
  readonly isMax: boolean;
  readonly most: number;
}

/**
 * Reads the arguments of ZMPOP, with numkeys at index `at`. Replies with an error and returns undefined if
 * they are invalid.
 */
export function readMemberPop(x: Execution, at: number): MemberPop | undefined {
  const { args } = x;
  const keys = readCount(x, at, 1, "ERR numkeys should be greater than 0");
  if (keys === undefined) return undefined;
  const firstKey = at + 1;
  const endKey = firstKey + keys;
  const isMax = endKey < args.count && args.is(endKey, "max");
  if (endKey >= args.count || !(isMax || args.is(endKey, "min"))) return rejectSyntax(x);
  let most: number | undefined;
  for (let i = endKey + 1; i < args.count; i++) {
    if (most !== undefined || !args.is(i, "count") || i + 1 === args.count) return rejectSyntax(x);
    most = readCount(x, ++i, 1, "ERR count should be greater than 0");
    if (most === undefined) return undefined;
  }
  return { firstKey, endKey, isMax, most: most ?? 1 };
}

/**
 * Pops members from the first non-empty sorted set, and replies with its key and the members. Returns false,
 * and writes no reply, if all sets are empty.
 */
export function popMembers(x: Execution, { firstKey, endKey, isMax, most }: MemberPop): boolean {
  for (let key = firstKey; key < endKey; key++) {
    if (!zset.open(x, key)) {
      wrongType(x);
      return true;
    }
    if (zset.count === 0) continue;
    take(x, { most: cappedPopCount(x, most), isMax, isNested: true, key });
    return true;
  }
  return false;
}

/** Specifies which members to pop from one sorted set, and the format of the reply. */
interface PopRequest extends Pick<MemberPop, "most" | "isMax"> {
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
