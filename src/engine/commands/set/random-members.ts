import { int64Max } from "../../../base/int64.ts";
import { stepsPerLookup, stepsPerSetDraw } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Budget, Steps } from "../../executor/long/budget.ts";
import { runJob } from "../../executor/long/runner.ts";
import { Span } from "../../storage/trees/item.ts";
import { MemberSet } from "../../structures/collections/member-set.ts";
import { readCount, readInteger } from "../shared/arguments.ts";
import { ElementReply } from "../shared/element-reply.ts";
import { syntaxError } from "../shared/errors.ts";
import { openToRead, openToWrite } from "../shared/lookup.ts";
import { drawBelow, drawDistinct, refusesDraws, seedWrite } from "../shared/random.ts";
import { replySpan } from "../shared/reply.ts";

/** Commands that choose members of a set at random. */
export const setDrawCommands: EngineCommands = {
  spop: { run: spop, since: 4, allocates: "result", event: ["set", "spop"] },
  srandmember: { run: srandmember, since: 4, allocates: "none", event: "none" },
};

const set = new MemberSet();
const member = new Span();

function spop(x: Execution): void {
  const { args, out } = x;
  if (args.count > 3) {
    out.error(syntaxError);
    return;
  }
  const isOne = args.count === 2;
  const wanted = isOne ? 1 : readCount(x, 2, 0, "ERR value is out of range, must be positive");
  if (wanted === undefined || !openToWrite(x, set)) return;
  const { count } = set;
  if (isOne && count === 0) {
    out.null();
    return;
  }
  const drawn = Math.min(wanted, count);
  if (drawn < count && isTooMany(x, drawn)) return;
  runJob(x, {
    isolation: "write",
    collection: set,
    elements: drawn,
    steps: (own, budget, opened) => replyAndRemove(own, budget, opened, drawn),
  });
}

function* replyAndRemove(x: Execution, budget: Budget, opened: MemberSet, drawn: number): Steps {
  const { elements, count } = opened;
  seedWrite(x);
  const reply = beginReply(x);
  if (x.args.count > 2) x.out.set(drawn);
  if (drawn === count) {
    if ((yield* replyAll(budget, opened, reply)) && count > 0) elements.empty();
    return;
  }
  const ranks = yield* drawDistinct(x, budget, drawn, count);
  for (let i = 0; i < drawn; i++) {
    if (budget.spendOnElement()) yield;
    if (!reply.write(opened.readAt(ranks[i]!, member))) return;
  }
  // Remove from last to first, so that the remaining ranks stay valid.
  for (let i = drawn - 1; i >= 0; i--) {
    if (i > 0 && budget.spend(stepsPerLookup)) yield;
    elements.seekRank(ranks[i]!);
    elements.remove();
  }
}

function beginReply(x: Execution): ElementReply {
  const reply = new ElementReply("use a smaller count");
  reply.begin(x);
  return reply;
}

function srandmember(x: Execution): void {
  const { args, out } = x;
  if (args.count > 3) {
    out.error(syntaxError);
    return;
  }
  if (args.count === 3) {
    drawSeveral(x);
    return;
  }
  if (!openToRead(x, set)) return;
  if (set.count === 0) out.null();
  else {
    set.readAt(drawBelow(x, set.count), member);
    x.work += member.length;
    replySpan(x, member);
  }
}

function drawSeveral(x: Execution): void {
  const given = readInteger(x, 2);
  if (given === undefined) return;
  if (given < -int64Max) {
    x.out.error(`ERR value is out of range, value must between ${-int64Max} and ${int64Max}`);
    return;
  }
  if (!openToRead(x, set)) return;
  const { count } = set;
  const wanted = Math.abs(Number(given));
  const drawn = count === 0 ? 0 : given < 0 ? wanted : Math.min(wanted, count);
  const isAll = given > 0 && drawn === count;
  if (!isAll && isTooMany(x, drawn)) return;
  runJob(x, {
    isolation: "snapshot",
    collection: set,
    elements: drawn,
    steps: (own, budget, opened) => replyRandomMembers(own, budget, opened, drawn, given > 0),
  });
}

function* replyRandomMembers(
  x: Execution,
  budget: Budget,
  opened: MemberSet,
  drawn: number,
  areDistinct: boolean,
): Steps {
  const { count } = opened;
  const reply = beginReply(x);
  x.out.array(drawn);
  if (areDistinct && drawn === count) {
    yield* replyAll(budget, opened, reply);
    return;
  }
  const ranks = areDistinct ? yield* drawDistinct(x, budget, drawn, count) : undefined;
  for (let i = 0; i < drawn; i++) {
    if (budget.spendOnElement()) yield;
    if (!reply.write(opened.readAt(ranks?.[i] ?? drawBelow(x, count), member))) return;
  }
}

/** Writes all members. Returns false if they are too long for a reply. */
function* replyAll(budget: Budget, opened: MemberSet, reply: ElementReply): Steps<boolean> {
  for (let hasMember = opened.first(); hasMember; hasMember = opened.next()) {
    if (budget.spendOnElement()) yield;
    if (!reply.write(opened.read(member))) return false;
  }
  return true;
}

/** Counts the work of picking `drawn` members. Replies with an error and returns true if they are too many. */
function isTooMany(x: Execution, drawn: number): boolean {
  const isRefused = refusesDraws(x, drawn, "members");
  if (drawn > 1 && !(isRefused && x.state.rules.generalLimits))
    x.work += Math.min(drawn, x.state.limits.drawsMax) * stepsPerSetDraw;
  // SPOP finds each member again to remove it.
  if (!isRefused && x.command.isWrite) x.extraWork += drawn * set.elements.searchSteps;
  return isRefused;
}
