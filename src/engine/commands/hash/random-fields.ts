import { stepsPerDraw, stepsPerLookup } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Budget, Steps } from "../../executor/long/budget.ts";
import { runJob } from "../../executor/long/runner.ts";
import { expiredAsOf } from "../../storage/keys/apply-context.ts";
import { Span } from "../../storage/trees/item.ts";
import type { Elements } from "../../structures/collections/elements.ts";
import { Hash } from "../../structures/collections/hash.ts";
import { ElementReply } from "../shared/element-reply.ts";
import { openToRead } from "../shared/lookup.ts";
import { drawBelow, drawDistinct, readDraws, refusesDraws } from "../shared/random.ts";
import { replySpan } from "../shared/reply.ts";

/** HRANDFIELD, which returns random fields of a hash. */
export const hashDrawCommands: EngineCommands = {
  hrandfield: { run: hrandfield, since: 4, allocates: "none", event: "none" },
};

const hash = new Hash();
const field = new Span();
const value = new Span();

/**
 * Tests whether an expiry time had passed when the command began. Fields that expire while it runs may still
 * be returned.
 */
type IsOver = (deadline: number) => boolean;

interface Draws {
  readonly drawn: number;
  readonly areDifferent: boolean;
  /** The number of fields that have expired and are not removed yet. */
  readonly expired: number;
  readonly isOver: IsOver;
}

function hrandfield(x: Execution): void {
  if (x.args.count > 2) {
    drawSeveral(x);
    return;
  }
  if (!openToRead(x, hash)) return;
  if (hash.count === 0) {
    x.out.null();
    return;
  }
  seekRandomField(x, hash.elements, expiredAsOf(x.state.context));
  hash.readField(field);
  x.work += field.length;
  replySpan(x, field);
}

/** HRANDFIELD key count [WITHVALUES]. */
function drawSeveral(x: Execution): void {
  const wanted = readDraws(x, "withvalues");
  if (wanted === undefined || !openToRead(x, hash)) return;
  const { count } = hash;
  if (count === 0 || wanted === 0) {
    x.out.array(0);
    return;
  }
  if (refusesDraws(x, -wanted, "fields")) return;
  const drawn = wanted < 0 ? -wanted : Math.min(wanted, count);
  const expired = hash.elements.count - count;
  const draws = { drawn, areDifferent: wanted > 0, expired, isOver: expiredAsOf(x.state.context) };
  runJob(x, {
    isolation: "snapshot",
    collection: hash,
    elements: drawn + expired,
    steps: (own, budget, { elements }) => replyRandomFields(own, budget, elements, draws),
  });
}

function* replyRandomFields(x: Execution, budget: Budget, elements: Elements, draws: Draws): Steps {
  const { drawn, areDifferent, isOver } = draws;
  const hasValues = x.args.count === 4;
  const isNested = hasValues && x.out.protocol > 2;
  const reply = new ElementReply("use HSCAN");
  reply.begin(x);
  x.out.array(hasValues && !isNested ? drawn * 2 : drawn);
  const ranks = areDifferent ? yield* drawRanks(x, budget, elements, draws) : undefined;
  for (let i = 0; i < drawn; i++) {
    if (budget.spend(stepsPerDraw)) yield;
    if (ranks === undefined) seekRandomField(x, elements, isOver);
    else elements.seekRank(ranks[i]!);
    if (isNested) x.out.array(2);
    elements.pack.take(field, value);
    if (!reply.write(field) || (hasValues && !reply.write(value))) return;
  }
}

/** Moves to the field at `rank`. Returns false if that field has expired. */
function seekField(elements: Elements, rank: number, isOver: IsOver): boolean {
  elements.seekRank(rank);
  return !isOver(elements.pack.deadlineAt(elements.pack.at));
}

/** Moves to a random field that has not expired. */
function seekRandomField(x: Execution, elements: Elements, isOver: IsOver): void {
  const { count, pack } = elements;
  for (let tries = 0; tries < triesMax; tries++) if (seekField(elements, drawBelow(x, count), isOver)) return;
  // Nearly all fields have expired and await removal, so scan forward to the next live one.
  for (let left = count; left > 0 && isOver(pack.deadlineAt(pack.at)); left--) {
    elements.forward();
    if (!elements.isAtElement) elements.seekRank(0);
  }
}

const triesMax = 100;

/** Picks distinct random fields and returns their ranks. */
function* drawRanks(
  x: Execution,
  budget: Budget,
  elements: Elements,
  { drawn, expired, isOver }: Draws,
): Steps<ArrayLike<number>> {
  const ranks = yield* drawDistinct(x, budget, drawn + expired, elements.count);
  if (expired === 0) return ranks;
  const live: number[] = [];
  for (const rank of ranks) {
    if (budget.spendUncounted(stepsPerLookup)) yield;
    if (seekField(elements, rank, isOver)) live.push(rank);
  }
  while (live.length > drawn) {
    const last = live.pop()!;
    const dropped = drawBelow(x, live.length + 1);
    if (dropped < live.length) live[dropped] = last;
  }
  return live;
}
