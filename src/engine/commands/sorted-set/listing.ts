import { formatDigits, formatDouble } from "../../../base/math/double.ts";
import { stepsPerDraw } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Budget, Steps } from "../../executor/long/budget.ts";
import { runJob } from "../../executor/long/runner.ts";
import { Item, Span } from "../../storage/trees/item.ts";
import { SortedSet } from "../../structures/collections/sorted-set.ts";
import { type Scanned, scanElements } from "../shared/element-scan.ts";
import { openToRead } from "../shared/lookup.ts";
import { drawBelow, drawDistinct, readDraws, refusesDraws } from "../shared/random.ts";
import { replySpan } from "../shared/reply.ts";
import { emptyScanOptions, hasNoScores, readCursor, readScanOptions } from "../shared/scan-options.ts";
import { MemberReply } from "./member-reply.ts";

/** ZRANDMEMBER and ZSCAN. */
export const sortedSetListingCommands: EngineCommands = {
  zrandmember: { run: zrandmember, since: 4, allocates: "none", event: "none" },
  zscan: {
    run: zscan,
    since: 4,
    newArguments: { since: 9, areIn: hasNoScores },
    allocates: "none",
    event: "none",
  },
};

const zset = new SortedSet();
const member = new Span();

/** ZRANDMEMBER key [count [WITHSCORES]]. */
function zrandmember(x: Execution): void {
  if (x.args.count > 2) {
    drawSeveral(x);
    return;
  }
  if (!openToRead(x, zset)) return;
  if (zset.count === 0) x.out.null();
  else {
    zset.elements.seekRank(drawBelow(x, zset.count));
    zset.readMember(member);
    x.work += member.length;
    replySpan(x, member);
  }
}

function drawSeveral(x: Execution): void {
  const count = readDraws(x, "withscores");
  if (count === undefined || !openToRead(x, zset)) return;
  if (zset.count > 0 && refusesDraws(x, -count, "members")) return;
  const drawn = zset.count === 0 ? 0 : count < 0 ? -count : Math.min(count, zset.count);
  runJob(x, {
    isolation: "snapshot",
    collection: zset,
    elements: drawn,
    steps: (own, budget, opened) => replyRandomMembers(own, budget, opened, drawn, count > 0),
  });
}

function* replyRandomMembers(
  x: Execution,
  budget: Budget,
  opened: SortedSet,
  drawn: number,
  areDifferent: boolean,
): Steps {
  const reply = new MemberReply();
  reply.begin(x, drawn, x.args.count === 4);
  const ranks = areDifferent ? yield* drawDistinct(x, budget, drawn, opened.count) : undefined;
  for (let i = 0; i < drawn; i++) {
    if (budget.spend(stepsPerDraw)) yield;
    opened.elements.seekRank(ranks?.[i] ?? drawBelow(x, opened.count));
    opened.readMember(member);
    opened.readScore();
    if (!reply.write(member, opened.score)) return;
  }
}

/** ZSCAN key cursor [MATCH pattern] [COUNT count] [NOSCORES]. */
function zscan(x: Execution): void {
  const cursor = readCursor(x, 2);
  if (cursor === undefined || !openToRead(x, zset)) return;
  const own = x.state.rules.valkey9Arguments ? "noscores" : undefined;
  // Redis validates the options only if the key exists.
  const options = zset.count === 0 ? emptyScanOptions : readScanOptions(x, 3, own);
  if (options === undefined) return;
  const { elements } = zset;
  // Redis formats scores differently in the skiplist encoding, which stores them as doubles.
  const format = elements.encoding > 0 ? formatDigits : formatDouble;
  const scanned = elements.isTree ? membersByHash : elements;
  scanElements(x, scanned, cursor, options, (out) => {
    scanned.pack.readKey(scanned.pack.at, member);
    out.bulk(member.bytes, member.from, member.to, member.view);
    if (!options.hasValues) return 1;
    if (elements.isTree) zset.readScoreOfMember();
    else zset.readScore();
    out.bulkText(format(zset.score));
    return 2;
  });
}

/** A cursor over the members of a large sorted set in hash order, for ZSCAN. */
const membersByHash: Scanned = {
  isTree: true,
  seekRank(): void {},
  seekHash(hash): void {
    lowest.high = hash;
    zset.elements.members.seek(lowest);
  },
  get isAtElement() {
    return zset.elements.members.settle();
  },
  get hash() {
    return this.pack.view.getInt32(this.pack.at, true);
  },
  get pack() {
    return zset.elements.members.leaf;
  },
  forward(): void {
    this.pack.forward();
  },
};

/** A search key that sorts before all members with the same hash. */
const lowest = new Item();
