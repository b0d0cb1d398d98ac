import { StreamId } from "../../../base/stream-id.ts";
import { stepsPerElement, stepsPerListedPending } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { isOutOfWork } from "../../executor/work.ts";
import { Span } from "../../storage/trees/item.ts";
import { addWork } from "../../structures/added-work.ts";
import { Consumer } from "../../structures/streams/consumer.ts";
import { Group, pendingOf } from "../../structures/streams/group.ts";
import { Pending } from "../../structures/streams/pending.ts";
import { IdKey } from "../../structures/streams/rows.ts";
import { Stream } from "../../structures/streams/stream.ts";
import { readArgument, readInteger } from "../shared/arguments.ts";
import { isTooLong } from "../shared/element-reply.ts";
import { syntaxError } from "../shared/errors.ts";
import { openToReadStream } from "../shared/lookup.ts";
import { replyInteger, replySpan } from "../shared/reply.ts";
import { readEnd } from "./arguments.ts";
import { findGroup } from "./group-lookup.ts";
import { replyId } from "./reply.ts";

/** XPENDING, which lists the entries that the consumers of a group have not acknowledged. */
export const streamPendingCommands: EngineCommands = {
  xpending: { run: xpending, since: 7, allocates: "none", event: "none" },
};

const stream = new Stream();
/** A second cursor on the stream, for single lookups while `stream` iterates over rows. */
const lookupCursor = new Stream();
const group = new Group();
const consumer = new Consumer();
const pending = new Pending();
const part = new Span();
const idKey = new IdKey();
const id = new StreamId();

/**
 * The arguments of the extended form of XPENDING. `consumer` is an argument index, or 0 for all consumers.
 */
const range = { first: new StreamId(), last: new StreamId(), most: 0, minIdle: 0, consumer: 0 };

function xpending(x: Execution): void {
  const { args } = x;
  if (args.count > 3 && !readRange(x)) return;
  if (!openToReadStream(x, stream)) return;
  if (!findGroup(x, stream, group, part)) return;
  lookupCursor.open(x, 1);
  if (args.count === 3) replySummary(x);
  else replyRange(x);
}

/**
 * Reads `[IDLE min-idle] start end count [consumer]`. Replies with an error and returns false on invalid
 * input.
 */
function readRange(x: Execution): boolean {
  const { args, out } = x;
  const hasIdle = args.is(3, "idle");
  const first = hasIdle ? 5 : 3;
  const isWhole = args.count >= 6 && args.count <= 9;
  const minIdle = isWhole && hasIdle ? readInteger(x, 4) : 0;
  if (minIdle === undefined) return false;
  if (!isWhole || args.count < first + 3) {
    out.error(syntaxError);
    return false;
  }
  const most = readInteger(x, first + 2);
  if (most === undefined) return false;
  range.minIdle = Number(minIdle);
  range.most = Math.max(0, Number(most));
  range.consumer = first + 3 < args.count ? first + 3 : 0;
  return readEnd(x, first, range.first, "start") && readEnd(x, first + 1, range.last, "end");
}

/**
 * Replies with the summary form of XPENDING: the number of pending entries, their lowest and highest IDs, and
 * the count per consumer.
 */
function replySummary(x: Execution): void {
  const { out } = x;
  const count = pendingOf(stream, group.number);
  out.array(4);
  out.integer(count);
  if (count === 0) {
    out.null();
    out.null();
    out.nullArray();
    return;
  }
  const first = stream.rowsBefore(group.number) + 1;
  for (const rank of [first, first + count - 1]) {
    stream.tree.seekRank(rank);
    replyId(out, stream.readRowId(id));
  }
  const start = out.length;
  let consumers = 0;
  stream.seek(-group.number);
  for (; stream.isAt(-group.number); stream.tree.leaf.forward()) {
    consumer.read(stream);
    const own = pendingOf(lookupCursor, consumer.number);
    x.work += stepsPerElement;
    if (own === 0) continue;
    consumers++;
    out.array(2);
    replySpan(x, consumer.name);
    out.bulkText(String(own));
  }
  out.enclose(start, consumers);
}

/**
 * Replies with pending entries of the group, or of one consumer, with their owners, idle times and numbers of
 * deliveries.
 */
function replyRange(x: Execution): void {
  const { out, now } = x;
  const start = out.length;
  const isOfOne = range.consumer > 0;
  if (isOfOne && !consumer.find(stream, group.number, readArgument(x, range.consumer, part))) {
    out.array(0);
    return;
  }
  const owner = isOfOne ? consumer.number : group.number;
  let count = 0;
  stream.seek(owner, idKey.of(range.first));
  for (; count < range.most && !isOutOfWork(x) && stream.isAt(owner); stream.tree.leaf.forward()) {
    if (stream.readRowId(id).compare(range.last) > 0) break;
    x.work += stepsPerElement;
    if (isOfOne) pending.find(lookupCursor, group.number, id);
    else pending.read(stream);
    const idle = Math.max(0, now - pending.deliveredAt);
    if (idle < range.minIdle) continue;
    count++;
    x.work += 4 * stepsPerElement;
    addWork(x, stepsPerListedPending / 2);
    out.array(4);
    replyId(out, id);
    replyOwner(x, lookupCursor, pending);
    out.integer(pending.isReleased ? -1 : idle);
    replyInteger(x, pending.deliveries);
    if (isTooLong(x, start, "ask for fewer entries")) return;
  }
  out.enclose(start, count);
}

/** Writes the name of the consumer that owns a pending entry, or an empty string if XNACK has released it. */
export function replyOwner(x: Execution, stream: Stream, entry: Pending): void {
  if (entry.isReleased) {
    x.out.bulkText("");
    return;
  }
  stream.seek(entry.consumer);
  const { leaf } = stream.tree;
  leaf.readValue(leaf.at, name);
  x.work += name.length;
  replySpan(x, name);
}

const name = new Span();
