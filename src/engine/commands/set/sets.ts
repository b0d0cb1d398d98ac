import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import { setEvent } from "../../executor/events.ts";
import type { Execution } from "../../executor/execution.ts";
import { runsRangeInSlices } from "../../executor/long/runner.ts";
import { Span } from "../../storage/trees/item.ts";
import { MemberSet } from "../../structures/collections/member-set.ts";
import { readArgument, sameArguments } from "../shared/arguments.ts";
import { ElementReply } from "../shared/element-reply.ts";
import { scanElements } from "../shared/element-scan.ts";
import { listInSlices, writeKey } from "../shared/listing.ts";
import { openToRead, openToWrite } from "../shared/lookup.ts";
import { mergeMembers, shouldMerge } from "../shared/merge-arguments.ts";
import { readCursor, readScanOptions } from "../shared/scan-options.ts";

/** Commands on one set, and SMOVE. */
export const memberSetCommands: EngineCommands = {
  sadd: { run: sadd, since: 4, allocates: "elements", event: ["set", "sadd"] },
  srem: { run: srem, since: 4, allocates: "elements", event: ["set", "srem"] },
  sismember: { run: sismember, since: 4, allocates: "none", event: "none" },
  smismember: { run: smismember, since: 4, allocates: "none", event: "none" },
  scard: { run: scard, since: 4, allocates: "none", event: "none" },
  smembers: { run: smembers, since: 4, allocates: "none", event: "none", isLong: ([count = 0]) => count },
  smove: { run: smove, since: 4, allocates: "elements", event: ["set", "srem"] },
  sscan: { run: sscan, since: 4, allocates: "none", event: "none" },
};

const set = new MemberSet();
/** The set that SMOVE adds to. */
const target = new MemberSet();
const member = new Span();
const reply = new ElementReply("use SSCAN");

function sadd(x: Execution): void {
  if (!openToWrite(x, set)) return;
  set.expect(x, 2);
  let added = 0;
  let at = 2;
  for (; at < x.args.count && !shouldMerge(x, set.elements, at, 1); at++)
    if (set.add(readArgument(x, at, member))) added++;
  x.extraWork += 2 * Math.max(at - 3, 0) * set.elements.searchSteps;
  x.out.integer(at < x.args.count ? added + mergeMembers(x, set.elements, at) : added);
}

function srem(x: Execution): void {
  if (!openToWrite(x, set)) return;
  // Removing a member takes as long as finding it.
  x.extraWork += 2 * (x.args.count - 3) * set.elements.searchSteps;
  let removed = 0;
  for (let i = 2; i < x.args.count && set.count > 0; i++)
    if (set.remove(readArgument(x, i, member))) removed++;
  x.out.integer(removed);
}

function sismember(x: Execution): void {
  if (openToRead(x, set)) x.out.integer(set.has(readArgument(x, 2, member)) ? 1 : 0);
}

function smismember(x: Execution): void {
  if (!openToRead(x, set)) return;
  x.out.array(x.args.count - 2);
  x.extraWork += (x.args.count - 3) * set.elements.searchSteps;
  for (let i = 2; i < x.args.count; i++) x.out.integer(set.has(readArgument(x, i, member)) ? 1 : 0);
}

function scard(x: Execution): void {
  if (openToRead(x, set)) x.out.integer(set.count);
}

function smembers(x: Execution): void {
  if (!openToRead(x, set)) return;
  const { elements, count } = set;
  if (runsRangeInSlices(x, elements, 0, count)) {
    const begin = (out: ReplyWriter): void => out.set(count);
    listInSlices(x, elements, { from: 0, to: count, advice: "use SSCAN", begin, write: writeKey });
    return;
  }
  reply.begin(x);
  x.out.set(count);
  if (set.first()) reply.writeMany(elements, count);
}

function smove(x: Execution): void {
  if (!openToWrite(x, set)) return;
  if (set.count === 0) {
    x.out.integer(0);
    return;
  }
  if (!openToWrite(x, target, 2)) return;
  const isMember = set.has(readArgument(x, 3, member));
  x.out.integer(isMember ? 1 : 0);
  if (!isMember || sameArguments(x, 1, 2)) return;
  set.elements.remove();
  setEvent(x, "sadd");
  target.add(member);
}

function sscan(x: Execution): void {
  const cursor = readCursor(x, 2);
  if (cursor === undefined || !openToRead(x, set)) return;
  if (set.count === 0) {
    // Redis validates the options only if the key exists.
    x.out.array(2);
    x.out.bulkText("0");
    x.out.array(0);
    return;
  }
  const options = readScanOptions(x, 3, undefined);
  if (options === undefined) return;
  scanElements(x, set.elements, cursor, options, (out) => {
    set.read(member);
    out.bulk(member.bytes, member.from, member.to, member.view);
    return 1;
  });
}
