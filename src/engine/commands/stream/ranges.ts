import { StreamId } from "../../../base/stream-id.ts";
import { stepsPerElement, stepsPerListedEntry } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Budget, Steps } from "../../executor/long/budget.ts";
import { elementsBeforeSlices, runJob } from "../../executor/long/runner.ts";
import { isOutOfWork } from "../../executor/work.ts";
import { EntryWalk } from "../../structures/streams/entry-walk.ts";
import { Stream } from "../../structures/streams/stream.ts";
import { readInteger } from "../shared/arguments.ts";
import { isTooLong } from "../shared/element-reply.ts";
import { rejectSyntax } from "../shared/errors.ts";
import { openToReadStream } from "../shared/lookup.ts";
import { readEnd } from "./arguments.ts";
import { replyEntry } from "./reply.ts";

/** XRANGE and XREVRANGE. */
export const streamRangeCommands: EngineCommands = {
  xrange: { run: (x) => range(x, false), since: 7, allocates: "none", event: "none" },
  xrevrange: { run: (x) => range(x, true), since: 7, allocates: "none", event: "none" },
};

const stream = new Stream();
const walk = new EntryWalk();
const first = new StreamId();
const last = new StreamId();

function range(x: Execution, isReversed: boolean): void {
  const [from, to] = isReversed ? [3, 2] : [2, 3];
  if (!readEnd(x, from, first, "start") || !readEnd(x, to, last, "end")) return;
  const most = readCountOption(x);
  if (most === undefined || !openToReadStream(x, stream)) return;
  if (!stream.exists) x.out.array(0);
  else if (most === 0) x.out.nullArray();
  else replyRange(x, isReversed, most);
}

/**
 * Parses the optional COUNT (default: no limit). Replies with an error and returns undefined on invalid
 * input.
 */
function readCountOption(x: Execution): number | undefined {
  const { args } = x;
  let most = Number.POSITIVE_INFINITY;
  for (let i = 4; i < args.count; i += 2) {
    if (i + 1 === args.count || !args.is(i, "count")) return rejectSyntax(x);
    const count = readInteger(x, i + 1);
    if (count === undefined) return undefined;
    most = Math.max(0, Number(count));
  }
  return most;
}

/** Replies with up to `most` entries from `first` to `last`, the last one first if `isReversed`. */
function replyRange(x: Execution, isReversed: boolean, most: number): void {
  const { out } = x;
  const start = out.length;
  const isFound = isReversed ? walk.seekBack(stream, last) : walk.seek(stream, first);
  const rest: Rest = { walk, isReversed, end: isReversed ? first : last, most: isFound ? most : 0, count: 0 };
  const isDone = replySome(x, rest, elementsBeforeSlices(x));
  if (isTooLong(x, start, advice)) return;
  if (isDone) out.enclose(start, rest.count);
  else replyInSlices(x, rest, out.cut(start));
}

/** The remainder of a range that is being written. `walk` is at the next entry. */
interface Rest {
  readonly walk: EntryWalk;
  readonly isReversed: boolean;
  readonly end: StreamId;
  /** The requested COUNT. `count` is the number of entries written so far. */
  readonly most: number;
  count: number;
}

/**
 * Writes entries with about `fields` fields in total, or until the reply is too long. Returns true at the end
 * of the range.
 */
function replySome(x: Execution, rest: Rest, fields: number): boolean {
  const { walk: entries, isReversed, end, most } = rest;
  for (let left = fields; left > 0 && x.out.bulkBytes <= x.state.limits.listingBytesMax;) {
    const order = entries.id.compare(end);
    if (most === 0 || (isReversed ? order < 0 : order > 0)) return true;
    x.work += replyEntry(x.out, entries.block) + (3 + entries.block.fields) * stepsPerElement;
    x.extraWork += stepsPerListedEntry;
    left -= entries.block.fields;
    if (isOutOfWork(x)) return true;
    if (++rest.count === most || !(isReversed ? entries.back() : entries.next())) return true;
  }
  return false;
}

/**
 * Continues a long range in time slices, which see the stream as it was at this call. `written` is the reply
 * so far.
 */
function replyInSlices(x: Execution, begun: Rest, written: Buffer): void {
  // Other commands reuse the module-level `stream`, `walk` and IDs between slices, so the job needs its own.
  const rest: Rest = { ...begun, walk: new EntryWalk(), end: new StreamId().assign(begun.end) };
  const own = new Stream();
  own.open(x, 1);
  rest.walk.seek(own, walk.id);
  runJob(x, {
    isolation: "snapshot",
    elements: Number.POSITIVE_INFINITY,
    buffersReply: true,
    writeHeader: (out) => out.array(rest.count),
    steps: (sliced, budget) => replyRest(sliced, budget, rest, written),
  });
}

function* replyRest(x: Execution, budget: Budget, rest: Rest, written: Buffer): Steps {
  x.out.raw(written);
  for (;;) {
    const isDone = replySome(x, rest, 1);
    if (isTooLong(x, 0, advice) || isDone) return;
    if (budget.isSpent()) yield;
  }
}

const advice = "use COUNT";
