import { StreamId } from "../../../base/stream-id.ts";
import { stepsPerElement, stepsPerListedPending } from "../../costs.ts";
import { refusesWork, workMaxOf } from "../../executor/command-work.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { isOutOfWork } from "../../executor/work.ts";
import { Span } from "../../storage/trees/item.ts";
import { addWork } from "../../structures/added-work.ts";
import { Consumer, never } from "../../structures/streams/consumer.ts";
import { releasedOf } from "../../structures/streams/delivery-order.ts";
import { EntryWalk } from "../../structures/streams/entry-walk.ts";
import { Group, pendingOf, readFirstId, unknown } from "../../structures/streams/group.ts";
import { Pending } from "../../structures/streams/pending.ts";
import { blocksPart, groupsPart, IdKey } from "../../structures/streams/rows.ts";
import { Stream } from "../../structures/streams/stream.ts";
import { readArgument, readInteger } from "../shared/arguments.ts";
import { isTooLong } from "../shared/element-reply.ts";
import { noSuchKey } from "../shared/errors.ts";
import { openToReadStream } from "../shared/lookup.ts";
import { replyInteger, replySpan } from "../shared/reply.ts";
import { noGroupOf, refuseSyntax } from "./groups.ts";
import { idempotencyFields } from "./idempotency.ts";
import { replyOwner } from "./pending.ts";
import { replyEntry, replyId } from "./reply.ts";

/** XINFO, which describes a stream, its groups and their consumers. */
export const streamInfoCommands: EngineCommands = {
  "xinfo|stream": { run: info, since: 7, allocates: "none", event: "none" },
  "xinfo|groups": { run: groups, since: 7, allocates: "none", event: "none" },
  "xinfo|consumers": { run: consumers, since: 7, allocates: "none", event: "none" },
};

const stream = new Stream();
/** A second cursor on the stream, for single lookups while `stream` iterates over rows. */
const lookupCursor = new Stream();
const group = new Group();
const consumer = new Consumer();
const pending = new Pending();
const walk = new EntryWalk();
const firstId = new StreamId();
const id = new StreamId();
const greatest = new StreamId().fill(-1);
const least = new StreamId();
const idKey = new IdKey();
const key = new Span();

/** Opens the stream that XINFO asks about. If there is none, replies with an error and returns false. */
function open(x: Execution): boolean {
  if (!openToReadStream(x, stream, 2)) return false;
  if (!stream.exists) {
    x.out.error(noSuchKey);
    return false;
  }
  lookupCursor.open(x, 2);
  readFirstId(lookupCursor, firstId);
  return true;
}

function groups(x: Execution): void {
  if (!open(x)) return;
  const { out } = x;
  out.array(rowsOf(groupsPart));
  forEachGroup(() => {
    out.map(6);
    out.bulkText("name");
    replySpan(x, group.name);
    out.bulkText("consumers");
    out.integer(rowsOf(-group.number));
    out.bulkText("pending");
    out.integer(pendingOf(lookupCursor, group.number));
    out.bulkText("last-delivered-id");
    replyId(out, group.lastId);
    replyProgress(x);
  });
}

/** Writes the group's entries-read and lag. */
function replyProgress(x: Execution): void {
  const { out } = x;
  out.bulkText("entries-read");
  if (group.entriesRead === unknown) out.null();
  else replyInteger(x, group.entriesRead);
  out.bulkText("lag");
  const lag = group.lag(lookupCursor, firstId);
  if (lag === undefined) out.null();
  else replyInteger(x, lag);
  x.work += 4 * stepsPerElement;
}

function consumers(x: Execution): void {
  if (!open(x)) return;
  const { out, now } = x;
  if (!group.find(stream, readArgument(x, 3, key))) {
    out.error(noGroupOf(x, 3, 2));
    return;
  }
  out.array(rowsOf(-group.number));
  forEachConsumer(() => {
    out.map(4);
    out.bulkText("name");
    replySpan(x, consumer.name);
    out.bulkText("pending");
    out.integer(pendingOf(lookupCursor, consumer.number));
    out.bulkText("idle");
    out.integer(Math.max(0, now - consumer.seenAt));
    out.bulkText("inactive");
    out.integer(consumer.activeAt === never ? never : now - consumer.activeAt);
    x.work += 4 * stepsPerElement;
  });
}

/**
 * Returns the number of rows in one section of the stream's tree, such as the entry blocks, the groups, or
 * the consumers of a group.
 */
function rowsOf(part: number): number {
  return lookupCursor.rowsBefore(part + 1) - lookupCursor.rowsBefore(part);
}

/** Visits all groups in name order. If `visit` moves the cursor `stream`, it must restore the position. */
function forEachGroup(visit: () => void): void {
  stream.seek(groupsPart);
  for (; stream.isAt(groupsPart); stream.tree.leaf.forward()) {
    group.read(stream);
    visit();
  }
}

function forEachConsumer(visit: () => void): void {
  stream.seek(-group.number);
  for (; stream.isAt(-group.number); stream.tree.leaf.forward()) {
    consumer.read(stream);
    visit();
  }
}

function info(x: Execution): void {
  const { args, out } = x;
  if (!open(x)) return;
  const maxCount = args.count === 3 ? undefined : readFullCount(x);
  if (args.count > 3 && maxCount === undefined) return;
  const { length, lastId, deletedId, added } = stream.metadata;
  const blocks = rowsOf(blocksPart);
  const start = out.length;
  listed = 0;
  const idempotency = idempotencyFields(x, lookupCursor);
  out.map((maxCount === undefined ? 10 : 9) + idempotency.length);
  out.bulkText("length");
  out.integer(length);
  out.bulkText("radix-tree-keys");
  out.integer(blocks);
  out.bulkText("radix-tree-nodes");
  out.integer(blocks + 1);
  out.bulkText("last-generated-id");
  replyId(out, lastId);
  out.bulkText("max-deleted-entry-id");
  replyId(out, deletedId);
  out.bulkText("entries-added");
  replyInteger(x, added);
  out.bulkText("recorded-first-entry-id");
  replyId(out, firstId);
  for (const [name, value] of idempotency) {
    out.bulkText(name);
    out.integer(value);
  }
  if (maxCount === undefined) replyEnds(x);
  else replyAll(x, maxCount);
  const { streamListingMax } = x.state.limits;
  if (isTooLong(x, start, "use COUNT") || refusesWork(x, 0, false, start) || listed <= streamListingMax)
    return;
  out.truncate(start);
  out.error(
    `TOO_LARGE XINFO STREAM would list more than ${streamListingMax} entries, use a smaller COUNT, or XRANGE and XPENDING`,
  );
}

/** The number of entries, including pending entries, that the running XINFO STREAM has listed. */
let listed = 0;

/**
 * Counts one more listed entry. Returns false once a limit is exceeded: an error will replace the reply, so
 * the rest need not be written.
 */
function mayList(x: Execution): boolean {
  x.work += 4 * stepsPerElement;
  if (++listed > x.state.limits.streamListingMax || x.out.bulkBytes > x.state.limits.listingBytesMax)
    return false;
  return !isOutOfWork(x) && x.work <= workMaxOf(x);
}

/**
 * Reads `FULL [COUNT count]` and returns the count. Replies with an error and returns undefined on invalid
 * input.
 */
function readFullCount(x: Execution): number | undefined {
  const { args } = x;
  const isValid = args.is(3, "full") && (args.count === 4 || (args.count === 6 && args.is(4, "count")));
  if (!isValid) {
    refuseSyntax(x);
    return undefined;
  }
  const maxCount = args.count === 4 ? defaultFullCount : readInteger(x, 5);
  if (maxCount === undefined) return undefined;
  if (maxCount === 0) return Number.POSITIVE_INFINITY;
  return maxCount < 0 ? defaultFullCount : Number(maxCount);
}

const defaultFullCount = 10;

function replyEnds(x: Execution): void {
  const { out } = x;
  out.bulkText("groups");
  out.integer(rowsOf(groupsPart));
  out.bulkText("first-entry");
  if (walk.seek(lookupCursor, least)) x.work += replyEntry(out, walk.block);
  else out.null();
  out.bulkText("last-entry");
  if (walk.seekBack(lookupCursor, greatest)) x.work += replyEntry(out, walk.block);
  else out.null();
}

/**
 * Writes the rest of XINFO STREAM FULL: up to `most` entries, and all groups with up to `most` pending
 * entries each.
 */
function replyAll(x: Execution, most: number): void {
  const { out } = x;
  out.bulkText("entries");
  const start = out.length;
  let count = 0;
  for (
    let isFound = walk.seek(lookupCursor, least);
    isFound && count < most && mayList(x);
    isFound = walk.next(), count++
  )
    x.work += replyEntry(out, walk.block);
  out.enclose(start, count);
  out.bulkText("groups");
  out.array(rowsOf(groupsPart));
  forEachGroup(() => replyGroup(x, most));
}

function replyGroup(x: Execution, most: number): void {
  const { out } = x;
  const { wallAheadMs } = x.state;
  const { rank } = stream.tree;
  out.map(stream.metadata.hasDeliveryOrder ? 8 : 7);
  out.bulkText("name");
  replySpan(x, group.name);
  out.bulkText("last-delivered-id");
  replyId(out, group.lastId);
  replyProgress(x);
  replyPending(x, group.number, most);
  out.bulkText("consumers");
  out.array(rowsOf(-group.number));
  forEachConsumer(() => {
    out.map(5);
    out.bulkText("name");
    replySpan(x, consumer.name);
    out.bulkText("seen-time");
    out.integer(consumer.seenAt + wallAheadMs);
    out.bulkText("active-time");
    out.integer(consumer.activeAt === never ? never : consumer.activeAt + wallAheadMs);
    replyPending(x, consumer.number, most);
  });
  stream.tree.seekRank(rank);
}

/** Writes how many entries a group or a consumer has pending, and up to `most` of them. */
function replyPending(x: Execution, owner: number, most: number): void {
  const { out } = x;
  out.bulkText("pel-count");
  out.integer(pendingOf(lookupCursor, owner));
  const isOfGroup = owner === group.number;
  // Older clients reject unknown fields, so only streams that have used XNACK or CLAIM report this one.
  if (isOfGroup && stream.metadata.hasDeliveryOrder) {
    out.bulkText("nacked-count");
    out.integer(releasedOf(lookupCursor, owner));
  }
  out.bulkText("pending");
  const start = out.length;
  let count = 0;
  least.fill(0);
  for (let isFound = seekPending(owner, least); isFound && count < most && mayList(x); count++) {
    pending.find(lookupCursor, group.number, id);
    addWork(x, stepsPerListedPending);
    out.array(isOfGroup ? 4 : 3);
    replyId(out, id);
    if (isOfGroup) replyOwner(x, lookupCursor, pending);
    out.integer(pending.isReleased ? 0 : pending.deliveredAt + x.state.wallAheadMs);
    replyInteger(x, pending.deliveries);
    isFound = id.forward() && seekPending(owner, id);
  }
  out.enclose(start, count);
}

/**
 * Reads into `id` the first pending ID at or after `from` of the group or consumer `owner`. Returns false if
 * there is none.
 */
function seekPending(owner: number, from: StreamId): boolean {
  lookupCursor.seek(owner, idKey.of(from));
  if (!lookupCursor.isAt(owner)) return false;
  lookupCursor.readRowId(id);
  return true;
}
