import type { Int64 } from "../../../base/int64.ts";
import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { stepsPerElement } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Steps } from "../../executor/long/budget.ts";
import { runJob, runsRangeInSlices } from "../../executor/long/runner.ts";
import { Span } from "../../storage/trees/item.ts";
import { List } from "../../structures/collections/list.ts";
import { readArgument, readInteger } from "../shared/arguments.ts";
import { ElementReply } from "../shared/element-reply.ts";
import { noSuchKey } from "../shared/errors.ts";
import { countBetweenRanks, listInSlices, writeKey } from "../shared/listing.ts";
import { openToRead, openToWrite } from "../shared/lookup.ts";
import { removeAllPopped } from "../shared/popped-elements.ts";
import { replySpan } from "../shared/reply.ts";
import { removeElements } from "../sorted-set/range-removal.ts";

/** Commands that read or change a list by index. */
export const listCommands: EngineCommands = {
  llen: { run: llen, since: 4, allocates: "none", event: "none" },
  lindex: { run: lindex, since: 4, allocates: "none", event: "none" },
  lrange: { run: lrange, since: 4, allocates: "none", event: "none", isLong: countBetweenRanks },
  lset: { run: lset, since: 4, allocates: "elements", event: ["list", "lset"] },
  ltrim: { run: ltrim, since: 4, allocates: "elements", event: ["list", "ltrim"] },
};

const list = new List();
const element = new Span();
const advice = "ask for fewer elements at a time";
const reply = new ElementReply(advice);

function llen(x: Execution): void {
  if (openToRead(x, list)) x.out.integer(list.count);
}

function lindex(x: Execution): void {
  if (!openToRead(x, list)) return;
  // Redis validates the index only if the key exists.
  const index = list.count === 0 ? 0 : readInteger(x, 2);
  if (index === undefined) return;
  const rank = rankOf(index);
  if (rank < 0 || rank >= list.count) {
    x.out.null();
    return;
  }
  list.readAt(rank, element);
  x.work += element.length;
  replySpan(x, element);
}

/**
 * Converts an index, which counts from the end if it is negative, to a zero-based position in the open list.
 */
function rankOf(index: Int64): number {
  return Number(index) + (index < 0 ? list.count : 0);
}

function lrange(x: Execution): void {
  if (!readRange(x) || !openToRead(x, list)) return;
  clampRange();
  const { from, to } = range;
  if (runsRangeInSlices(x, list.elements, from, to - from)) {
    const begin = (out: ReplyWriter): void => out.array(to - from);
    listInSlices(x, list.elements, { from, to, advice, begin, write: writeKey });
    return;
  }
  reply.begin(x);
  x.out.array(to - from);
  if (from === to) return;
  list.elements.seekRank(from);
  reply.writeMany(list.elements, to - from);
}

function ltrim(x: Execution): void {
  if (!readRange(x) || !openToWrite(x, list)) return;
  clampRange();
  const { from, to } = range;
  if (from < to) {
    runJob(x, {
      isolation: "write",
      collection: list,
      elements: list.count - to + from,
      steps: (own, _, opened) => keep(own, opened, from, to),
    });
    return;
  }
  if (range.first > range.last && range.first < 0 === range.last < 0) removeAllPopped(x);
  if (list.count > 0) list.elements.empty();
  x.out.ok();
}

/** Trims the list to the positions [from, to). */
function* keep(x: Execution, opened: List, from: number, to: number): Steps {
  x.work += (opened.count - to + from) * stepsPerElement;
  // Redis reports a change, and WATCH sees one, even if no element is removed.
  opened.elements.touch();
  if (to < opened.count) yield* removeElements(opened, to, opened.count - to);
  if (from > 0) yield* removeElements(opened, 0, from);
  x.out.ok();
}

/**
 * The range of the running LRANGE or LTRIM. `first` and `last` are the client's indexes, and [from, to) are
 * the resolved positions.
 */
const range: { first: Int64; last: Int64; from: number; to: number } = { first: 0, last: 0, from: 0, to: 0 };

/**
 * Reads the start and stop indexes into `range`. Replies with an error and returns false on invalid input.
 */
function readRange(x: Execution): boolean {
  const first = readInteger(x, 2);
  const last = first === undefined ? undefined : readInteger(x, 3);
  if (first === undefined || last === undefined) return false;
  range.first = first;
  range.last = last;
  return true;
}

/** Clamps the range to the list. It is empty if `from` equals `to`. */
function clampRange(): void {
  range.from = Math.max(0, rankOf(range.first));
  range.to = Math.min(list.count, rankOf(range.last) + 1);
  if (range.from >= range.to) range.from = range.to = 0;
}

function lset(x: Execution): void {
  if (!openToWrite(x, list)) return;
  if (list.count === 0) {
    x.out.error(noSuchKey);
    return;
  }
  const index = readInteger(x, 2);
  if (index === undefined) return;
  const rank = rankOf(index);
  if (rank < 0 || rank >= list.count) {
    x.out.error("ERR index out of range");
    return;
  }
  list.set(rank, readArgument(x, 3, element));
  x.out.ok();
}
