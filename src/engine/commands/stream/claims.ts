import { addInt64, type Int64 } from "../../../base/int64.ts";
import { limits } from "../../../base/limits.ts";
import { StreamId } from "../../../base/stream-id.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { stepsPerChange, stepsPerClaim } from "../../costs.ts";
import { isBatchFull, refusesWork } from "../../executor/command-work.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { isOutOfWork } from "../../executor/work.ts";
import { Span } from "../../storage/trees/item.ts";
import { addWork } from "../../structures/added-work.ts";
import { Consumer } from "../../structures/streams/consumer.ts";
import { EntryWalk } from "../../structures/streams/entry-walk.ts";
import { Group } from "../../structures/streams/group.ts";
import { Pending } from "../../structures/streams/pending.ts";
import { IdKey } from "../../structures/streams/rows.ts";
import { Stream } from "../../structures/streams/stream.ts";
import { readArgument } from "../shared/arguments.ts";
import { reject, rejectSyntax } from "../shared/errors.ts";
import { openToWrite } from "../shared/lookup.ts";
import { readEnd, readId } from "./arguments.ts";
import { findGroup, visitConsumer } from "./group-lookup.ts";
import { replyEntry, replyId } from "./reply.ts";

/** XCLAIM and XAUTOCLAIM, which transfer pending entries to another consumer. */
export const streamClaimCommands: EngineCommands = {
  xclaim: { run: xclaim, since: 7, allocates: "result", event: ["silent", "xclaim"] },
  xautoclaim: { run: xautoclaim, since: 7, allocates: "result", event: ["silent", "xautoclaim"] },
};

const stream = new Stream();
const group = new Group();
const consumer = new Consumer();
const pending = new Pending();
const walk = new EntryWalk();
const groupName = new Span();
const consumerName = new Span();
const idKey = new IdKey();

/** The parsed options of XCLAIM and XAUTOCLAIM. */
interface Claim {
  /** Minimum idle time in ms for an entry to be claimed. */
  minIdle: number;
  /** The delivery time to record, in cluster time. */
  deliveredAt: number;
  /** The new delivery count, or -1 to increment it. */
  deliveries: Int64;
  /** JUSTID: only ids are returned, and the delivery count is not incremented. */
  isIdOnly: boolean;
  /** FORCE: also claims entries that are not pending. */
  isForced: boolean;
}

const claim: Claim = { minIdle: 0, deliveredAt: 0, deliveries: -1, isIdOnly: false, isForced: false };

function xclaim(x: Execution): void {
  if (!openGroup(x) || !readIdle(x)) return;
  const ids: StreamId[] = [];
  let at = 5;
  const { args, out } = x;
  for (; at < args.count; at++) {
    const id = new StreamId();
    if (!id.parse(args.bytes, args.start[at]!, args.end[at]!, 0)) break;
    ids.push(id);
  }
  if (!readOptions(x, at) || refusesWork(x, ids.length * (stepsPerChange + stepsPerClaim))) return;
  beginClaim(x);
  if (lastId.compare(group.lastId) > 0) {
    group.lastId.assign(lastId);
    group.write(stream, groupName);
  }
  const start = out.length;
  let count = 0;
  for (const id of ids) {
    if (isOutOfWork(x)) break;
    if (!walk.find(stream, id, id !== ids[0])) {
      if (pending.find(stream, group.number, id)) pending.remove(stream);
      continue;
    }
    const taken = claimEntry(x, id, out);
    if (taken > 0) count++;
    x.work += taken;
  }
  out.enclose(start, count);
  x.work += ids.length * stepsPerChange;
  endClaim();
}

const lastId = new StreamId();

/**
 * Reads the options of XCLAIM, starting at argument `first`. Replies with an error and returns false on
 * invalid input.
 */
function readOptions(x: Execution, first: number): boolean {
  const { args, state, now } = x;
  lastId.fill(0);
  claim.deliveredAt = now;
  claim.deliveries = -1;
  claim.isIdOnly = false;
  claim.isForced = false;
  for (let i = first; i < args.count; i++) {
    const hasNext = i + 1 < args.count;
    if (args.is(i, "force")) claim.isForced = true;
    else if (args.is(i, "justid")) claim.isIdOnly = true;
    else if (hasNext && (args.is(i, "idle") || args.is(i, "time"))) {
      const value = readNumber(x, i + 1, args.text(i).toUpperCase());
      if (value === undefined) return false;
      claim.deliveredAt = args.is(i, "idle") ? now - Number(value) : Number(value) - state.wallAheadMs;
      i++;
    } else if (hasNext && args.is(i, "retrycount")) {
      const value = readNumber(x, ++i, "RETRYCOUNT");
      if (value === undefined) return false;
      claim.deliveries = value;
    } else if (hasNext && args.is(i, "lastid")) {
      if (!readId(x, ++i, lastId)) return false;
    } else {
      x.out.error(`ERR Unrecognized XCLAIM option '${args.quoted(i)}'`);
      return false;
    }
  }
  // A negative or future delivery time is replaced by the current time, since the client's clock may be
  // ahead.
  if (claim.deliveredAt < 0 || claim.deliveredAt > now) claim.deliveredAt = now;
  return true;
}

function readNumber(x: Execution, index: number, option: string): Int64 | undefined {
  const value = x.args.integer(index);
  if (value === undefined) x.out.error(`ERR Invalid ${option} option argument for XCLAIM`);
  return value;
}

/** Reads min-idle-time. Replies with an error and returns false if it is not an integer. */
function readIdle(x: Execution): boolean {
  const { args, out, command } = x;
  const value = args.integer(4);
  claim.minIdle = Math.max(0, Number(value ?? 0));
  if (value !== undefined) return true;
  out.error(`ERR Invalid min-idle-time argument for ${command.name.toUpperCase()}`);
  return false;
}

/** Opens the stream and the consumer group. If either is missing, replies with an error and returns false. */
function openGroup(x: Execution): boolean {
  return openToWrite(x, stream) && findGroup(x, stream, group, groupName);
}

/** Finds or creates the claiming consumer. */
function beginClaim(x: Execution): void {
  stream.touch();
  visitConsumer(x, stream, group, consumer, readArgument(x, 3, consumerName));
}

function endClaim(): void {
  consumer.write(stream, group.number, consumerName);
  stream.save();
}

/**
 * Assigns an entry to the consumer and writes it to `out`. Returns 0 if the entry is not claimed; otherwise
 * its approximate size in bytes, or 1 if its fields are not written.
 */
function claimEntry(x: Execution, id: StreamId, out: ReplyWriter): number {
  const { now } = x;
  const isPending = pending.find(stream, group.number, id);
  if (!isPending && !claim.isForced) return 0;
  const before = isPending ? pending.consumer : 0;
  if (isPending && claim.minIdle > 0 && now - pending.deliveredAt < claim.minIdle) return 0;
  if (!isPending) pending.deliveries = 1;
  pending.consumer = consumer.number;
  pending.deliveredAt = claim.deliveredAt;
  if (claim.deliveries >= 0) pending.deliveries = claim.deliveries;
  else if (!claim.isIdOnly) pending.deliveries = addInt64(pending.deliveries, 1) ?? pending.deliveries;
  pending.write(stream, before);
  addWork(x, stepsPerClaim);
  consumer.activeAt = now;
  if (claim.isIdOnly) {
    replyId(out, id);
    return 1;
  }
  // XCLAIM may name one large entry many times. A reply over the output limit closes the connection anyway,
  // so stop building it.
  if (x.maySlice && out === x.out && out.bulkBytes > replyBulkBytesMax) {
    if (!out.muted) out.overflowed = true;
    return 1;
  }
  // The caller has just found the entry, but writing the pending entry has moved the cursor.
  walk.find(stream, id, true);
  return replyEntry(out, walk.block);
}

/**
 * The `ReplyWriter.bulkBytes` count above which a reply certainly exceeds `limits.outputBytesMax`. That count
 * overestimates by a factor of at most 8/6: it adds 8 bytes for an empty bulk string, which takes 6.
 */
const replyBulkBytesMax: number = (limits.outputBytesMax * 8) / 6;

function xautoclaim(x: Execution): void {
  const { out, now, scratch } = x;
  if (!readIdle(x) || !readEnd(x, 5, next, "start")) return;
  const maxCount = readAutoclaimOptions(x);
  if (maxCount === undefined || !openGroup(x)) return;
  Object.assign(claim, { deliveredAt: now, deliveries: -1, isForced: false });
  beginClaim(x);
  const deleted = new ReplyWriter();
  const { claimedMax, deliveredMax, deliveredBytesMax } = x.state.limits;
  const examinedMax = Math.min(maxCount * 10, claimedMax);
  const countMax = Math.min(maxCount, deliveredMax);
  let [count, deletedCount, examined, bytes] = [0, 0, 0, 0];
  // The reply begins with the next cursor, which is only known at the end.
  scratch.truncate(0);
  let hasPending = seekPending();
  for (; hasPending && examined < examinedMax && count + deletedCount < countMax; examined++) {
    if (bytes > deliveredBytesMax || isBatchFull(x, bytes + examined * idBytesMax)) break;
    x.work += stepsPerChange;
    if (!walk.find(stream, next, examined > 0)) {
      if (pending.find(stream, group.number, next)) pending.remove(stream);
      replyId(deleted, next);
      deletedCount++;
    } else {
      const taken = claimEntry(x, next, scratch);
      if (taken > 0) count++;
      bytes += taken;
      x.work += taken;
    }
    hasPending = next.forward() && seekPending();
  }
  out.array(3);
  replyId(out, hasPending ? next : next.fill(0));
  out.array(count);
  out.raw(scratch.buffer.subarray(0, scratch.length));
  scratch.truncate(0);
  out.array(deletedCount);
  if (deletedCount > 0) out.raw(deleted.buffer.subarray(0, deleted.length));
  endClaim();
}

/** The maximum bytes of an ID in a reply. */
const idBytesMax = 48;

/** The id of the pending entry that XAUTOCLAIM examines. */
const next = new StreamId();

/**
 * Moves to the first pending entry of the group with the id `next` or a later one. Returns false if there is
 * none.
 */
function seekPending(): boolean {
  stream.seek(group.number, idKey.of(next));
  if (!stream.isAt(group.number)) return false;
  stream.readRowId(next);
  return true;
}

/**
 * Parses COUNT and JUSTID of XAUTOCLAIM, and returns the count. Replies with an error and returns undefined
 * on invalid input.
 */
function readAutoclaimOptions(x: Execution): number | undefined {
  const { args } = x;
  let maxCount = 100;
  claim.isIdOnly = false;
  for (let i = 6; i < args.count; i++) {
    if (i + 1 < args.count && args.is(i, "count")) {
      const value = args.integer(++i);
      if (value === undefined || value < 1 || value > autoclaimCountMax)
        return reject(x, "ERR COUNT must be > 0");
      maxCount = Number(value);
    } else if (args.is(i, "justid")) claim.isIdOnly = true;
    else return rejectSyntax(x);
  }
  return maxCount;
}

/** The largest COUNT that XAUTOCLAIM accepts, as in Redis. */
const autoclaimCountMax: number = 2 ** 59 - 1;
