import { addInt64 } from "../../../base/int64.ts";
import { limits } from "../../../base/limits.ts";
import { StreamId, streamIdBytes } from "../../../base/stream-id.ts";
import { viewOf } from "../../../base/words.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import { hasClaimOption } from "../../../protocol/commands/keys.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import { stepsPerChange, stepsPerListedPending, stepsPerPendingEntry } from "../../costs.ts";
import { isBatchFull, refusesWork, workMaxOf } from "../../executor/command-work.ts";
import type { Attempt, EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { encodeArguments } from "../../executor/transaction.ts";
import { isOutOfWork } from "../../executor/work.ts";
import { requestGrowth } from "../../executor/write-memory.ts";
import { orMoreMemory } from "../../replicated-limits.ts";
import { groupAt, groupClaimers, groupReaders } from "../../state/waiters/waiter.ts";
import type { Shares } from "../../state/waiters/waiter-state.ts";
import { Span } from "../../storage/trees/item.ts";
import { addWork } from "../../structures/added-work.ts";
import { isBackfilled } from "../../structures/streams/backfill.ts";
import { Consumer } from "../../structures/streams/consumer.ts";
import { EntryWalk } from "../../structures/streams/entry-walk.ts";
import { Group, readFirstId } from "../../structures/streams/group.ts";
import { Pending } from "../../structures/streams/pending.ts";
import { IdKey } from "../../structures/streams/rows.ts";
import { bytesPerRow, pendingEntryBytes } from "../../structures/streams/size.ts";
import { Stream } from "../../structures/streams/stream.ts";
import { needsOffer, takesAtOnce, waitFor } from "../internal/waits.ts";
import { isLimited, rejectGrowth } from "../limit-copies.ts";
import { readArgument } from "../shared/arguments.ts";
import { reject, wrongType } from "../shared/errors.ts";
import { openToWrite } from "../shared/lookup.ts";
import { replySpan } from "../shared/reply.ts";
import { readId, readIds } from "./arguments.ts";
import { visitConsumer } from "./group-lookup.ts";
import { claimableAt, claimIdle } from "./idle-claims.ts";
import { type ReadOptions, readReadOptions } from "./read-options.ts";
import { replyEntry, replyId } from "./reply.ts";
import { countUndelivered, deliverUndelivered } from "./undelivered.ts";
import { groupPositions, undoDelivery } from "./undo-delivery.ts";

/** XREADGROUP and XACK. */
export const streamDeliveryCommands: EngineCommands = {
  xreadgroup: {
    run: xreadgroup,
    serve,
    share,
    checkpoint: groupPositions,
    undo: undoDelivery,
    returnsTo: "nothing",
    since: 7,
    newArguments: { since: 8, areIn: hasClaimOption },
    allocates: "result",
    event: ["silent", "xreadgroup"],
  },
  xack: { run: xack, since: 7, allocates: "elements", event: ["silent", "xack"] },
};

const stream = new Stream();
const group = new Group();
const consumer = new Consumer();
const pending = new Pending();
const walk = new EntryWalk();
const groupName = new Span();
const consumerName = new Span();
const keyName = new Span();
const id = new StreamId();
const firstId = new StreamId();
const idKey = new IdKey();

function xreadgroup(x: Execution): void {
  const options = readReadOptions(x);
  const after = options && hasShortNames(x, options) ? readAfter(x, options) : undefined;
  if (after === undefined || options === undefined) return;
  if (exceedsGrowthLimit(x, options, after)) {
    rejectGrowth(x);
    return;
  }
  const { out } = x;
  const start = out.length;
  const isMap = out.protocol > 2;
  readArgument(x, options.group + 1, consumerName);
  if (!canRedeliver(x, options, after)) {
    releaseIds();
    return;
  }
  const isDeferred = options.blockMs >= 0 && waitsForOffer(x, options, after);
  let served = 0;
  let retryAt = Number.POSITIVE_INFINITY;
  for (const [i, from] of after.entries()) {
    openConsumer(x, options.firstKey + i);
    const claimTime = from === undefined ? nextClaim(x, options) : Number.POSITIVE_INFINITY;
    retryAt = Math.min(retryAt, claimTime);
    if (!isDeferred && (from !== undefined || claimTime <= x.now || hasDeliverable(x))) {
      served++;
      if (!isMap) out.array(2);
      replySpan(x, readArgument(x, options.firstKey + i, keyName));
      const most = options.most || Number.POSITIVE_INFINITY;
      const perStream = Math.ceil(x.state.limits.deliveredMax / after.length);
      if (from === undefined) deliver(x, Math.min(most, perStream), options);
      else redeliver(x, from, most);
    }
    consumer.write(stream, group.number, consumerName);
    stream.save();
  }
  releaseIds();
  if (served > 0) out.enclose(start, served, isMap);
  else if (options.blockMs < 0) out.nullArray();
  else {
    const { firstKey, keys, blockMs, minIdle } = options;
    const args = withGroupFirst(x, options.group);
    const kind = minIdle < 0 ? groupReaders : groupClaimers;
    const endKey = firstKey + keys;
    waitFor(x, {
      kind,
      firstKey,
      endKey,
      timeoutMs: blockMs,
      args,
      minIdle,
      retryAt,
      needsOffer: isDeferred,
    });
  }
}

/** Whether the `GrowthLimit` applies. With COUNT, the member that admitted the command has reserved enough memory. */
function hasGrowthLimit(x: Execution, { most, isAcknowledged }: Readonly<ReadOptions>): boolean {
  return most === 0 && !isAcknowledged && isLimited(x) && x.state.rules.deliveryGrowthLimits;
}

/** Whether the hard limit is exceeded, and the command would add more than was reserved for its request. */
function exceedsGrowthLimit(
  x: Execution,
  options: Readonly<ReadOptions>,
  after: readonly (StreamId | undefined)[],
): boolean {
  if (!hasGrowthLimit(x, options) || !x.state.growthLimit.isExhausted) return false;
  const reserved = reservedEntries(x, options);
  return after.some(
    (from, i) =>
      from === undefined && countDeliverable(x, options.firstKey + i, options, reserved + 1) > reserved,
  );
}

/** Returns the pending entries per stream that the reservation for the request's size covers. */
function reservedEntries({ args }: Execution, { keys }: Readonly<ReadOptions>): number {
  return Math.floor(requestGrowth(args) / pendingEntryBytes / keys);
}

/** Whether a stream has entries that the command may take only through an offer. A read of pending entries never blocks. */
function waitsForOffer(
  x: Execution,
  options: Readonly<ReadOptions>,
  after: readonly (StreamId | undefined)[],
): boolean {
  if (takesAtOnce(x) || after.some((from) => from !== undefined)) return false;
  return after.some((_, i) => {
    const key = options.firstKey + i;
    return countDeliverable(x, key, options, 1) > 0 && needsOffer(x, key, x.args.text(options.group));
  });
}

function share(x: Execution, key: number, reserved: number): number {
  // Entries are counted one by one after each XADD, so large offers are served before the next one is made.
  if (reserved > limits.elementsAtOnce) return 0;
  const options = readReadOptions(x)!;
  const most = Math.min(options.most || Number.POSITIVE_INFINITY, servedEntriesMax(x));
  return Math.max(0, countDeliverable(x, key, options, reserved + most) - reserved);
}

/**
 * Returns how many entries a blocked XREADGROUP may receive. Nothing has reserved memory for them, and one write can
 * unblock any number of groups, so an eighth of the budgets of one command is divided by the number of waiters.
 */
function servedEntriesMax({ state }: Execution): number {
  if (!state.rules.boundedServing) return state.limits.deliveredMax;
  const entries = Math.min(
    state.limits.workingBytesMax / pendingEntryBytes,
    limits.atOnceWorkMax / stepsPerChange,
  );
  return Math.max(servedEntriesMin, Math.ceil(entries / 8 / state.waiters.count));
}

/** The lowest limit on the entries for a blocked XREADGROUP. It covers a typical COUNT, and takes about 8 KiB. */
const servedEntriesMin = 100;

/** Counts the new entries of a stream, up to `most`. Returns at least 1 if CLAIM would find a pending entry. */
function countDeliverable(x: Execution, key: number, options: Readonly<ReadOptions>, most: number): number {
  if (!stream.open(x, key) || !group.find(stream, readArgument(x, options.group, groupName))) return 0;
  const undelivered = countUndelivered(x, stream, group, most);
  if (!hasNew()) {
    if (undelivered > 0) return undelivered;
    // `nextClaim` would change a group whose delivery order is incomplete.
    const mayClaim = options.minIdle >= 0 && isBackfilled(stream, group.number);
    return mayClaim && nextClaim(x, options) <= x.now ? 1 : 0;
  }
  let count = Math.min(undelivered + 1, most);
  while (count < most && walk.next()) count++;
  return count;
}

/** Returns the earliest cluster time at which the CLAIM option can claim an entry of the open group, or Infinity. */
function nextClaim(x: Execution, { minIdle }: Readonly<ReadOptions>): number {
  return minIdle < 0 ? Number.POSITIVE_INFINITY : claimableAt(x, stream, group.number, minIdle);
}

/**
 * Checks that the group and consumer names are short enough, given that the consumer is stored in each of the
 * requested streams. If not, replies with an error and returns false.
 */
function hasShortNames(x: Execution, { group: at, keys }: Readonly<ReadOptions>): boolean {
  const bytes = (keys - 1) * (x.args.lengthOf(at) + x.args.lengthOf(at + 1));
  if (bytes <= x.state.limits.multipliedBytesMax || !x.state.rules.boundedAmplification) {
    addWork(x, bytes);
    return true;
  }
  x.out.error(
    `TOO_LARGE the group and consumer names may have ${x.state.limits.multipliedBytesMax} bytes in all streams together: use shorter names or fewer streams${orMoreMemory(x.state.limits, "multipliedBytesMax")}`,
  );
  return false;
}

/**
 * Returns the command's arguments with GROUP moved to the first option, where `Waiters` expects the group
 * name of a blocked client.
 */
function withGroupFirst({ args }: Execution, group: number): Arguments {
  if (group === groupAt) return args;
  const argv = args.copiesOf();
  const option = argv.splice(group - 1, 3);
  return encodeArguments([argv[0]!, ...option, ...argv.slice(1)]);
}

function noSuchGroup(args: Arguments, key: number, name: number): string {
  return `NOGROUP No such key '${args.quoted(key)}' or consumer group '${args.quoted(name)}' in XREADGROUP with GROUP option`;
}

/** The errors of Redis 7.0 for a blocked XREADGROUP. */
const legacyStreamDeleted = "UNBLOCKED the stream key no longer exists";
const legacyGroupDeleted = "NOGROUP the consumer group this client was blocked on no longer exists";

/**
 * Serves a blocked XREADGROUP with the new or claimed entries of one stream or of all offered ones, or with an
 * error if the stream or the group no longer exists.
 */
function serve(x: Execution, key: number, shares?: Shares): Attempt {
  const options = readReadOptions(x)!;
  const { most, group: nameAt } = options;
  const { out } = x;
  const hasType = stream.open(x, key);
  const exists = hasType && stream.exists;
  if (!exists || !group.find(stream, readArgument(x, nameAt, groupName))) {
    if (!x.state.rules.redis8Replies) out.error(exists ? legacyGroupDeleted : legacyStreamDeleted);
    else if (hasType) out.error(noSuchGroup(x.args, key, nameAt));
    else wrongType(x);
    return true;
  }
  const claimTime = nextClaim(x, options);
  if (claimTime > x.now && !hasDeliverable(x)) return claimTime;
  const start = out.length;
  const isMap = out.protocol > 2;
  readArgument(x, nameAt + 1, consumerName);
  const perStream = Math.ceil(servedEntriesMax(x) / (shares?.size ?? 1));
  for (const each of shares?.keys() ?? [key]) {
    openConsumer(x, each);
    if (!isMap) out.array(2);
    replySpan(x, readArgument(x, each, keyName));
    deliver(x, Math.min(most || Number.POSITIVE_INFINITY, perStream), options, shares?.get(each));
    consumer.write(stream, group.number, consumerName);
    stream.save();
  }
  releaseIds();
  out.enclose(start, shares?.size ?? 1, isMap);
  return true;
}

/**
 * Reads the ID argument of each stream. The result has, per stream, the ID after which pending entries are
 * delivered again, or undefined for `>` (new entries). Replies with an error and returns undefined if an ID
 * is invalid or a group is missing.
 */
function readAfter(x: Execution, options: Readonly<ReadOptions>): (StreamId | undefined)[] | undefined {
  const { args, out } = x;
  const { firstKey, keys } = options;
  const after: (StreamId | undefined)[] = [];
  readArgument(x, options.group, groupName);
  for (let i = firstKey; i < firstKey + keys; i++) {
    if (!openToWrite(x, stream, i)) return undefined;
    if (!group.find(stream, groupName)) return reject(x, noSuchGroup(args, i, options.group));
    if (args.is(i + keys, "$") || (x.state.rules.redis8Replies && args.is(i + keys, "+"))) {
      const id = args.text(i + keys);
      out.error(
        `ERR The ${id} ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by ` +
          `specifying a proper ID, or use the > ID to get new messages. The ${id} ID would just return an empty result set.`,
      );
      return undefined;
    }
    const from = new StreamId().fill(-1);
    if (!args.is(i + keys, ">") && !readId(x, i + keys, from)) return undefined;
    // As in Redis, the maximum ID is equivalent to `>`.
    after.push(from.isGreatest ? undefined : from);
  }
  return after;
}

/** Opens a stream and its group, and finds or creates the consumer. */
function openConsumer(x: Execution, key: number): void {
  stream.open(x, key);
  group.find(stream, groupName);
  stream.touch();
  visitConsumer(x, stream, group, consumer, consumerName);
}

/** Moves to the first entry that has not been delivered to the group. Returns false if there is none. */
function seekNew(): boolean {
  if (stream.metadata.lastId.compare(group.lastId) <= 0) return false;
  readFirstId(stream, firstId);
  return hasNew();
}

/** Whether the stream has an entry that has not been delivered to the group. */
function hasNew(): boolean {
  if (stream.metadata.lastId.compare(group.lastId) <= 0) return false;
  return id.assign(group.lastId).forward() && walk.seek(stream, id);
}

/** Whether the ID `>` finds an entry: a new one, or one whose delivery was undone. */
function hasDeliverable(x: Execution): boolean {
  return hasNew() || countUndelivered(x, stream, group, 1) > 0;
}

/** Delivers up to `most` entries to the consumer: first those that CLAIM finds, then up to `newMax` new ones. */
function deliver(x: Execution, most: number, options: Readonly<ReadOptions>, newMax: number = most): void {
  const { minIdle } = options;
  const start = x.out.length;
  let count = minIdle < 0 ? 0 : claimIdle(x, stream, group.number, consumer, minIdle, most);
  const end = Math.min(most, count + newMax);
  count += deliverUndelivered(x, stream, group, consumer, end - count, options);
  if (count < end && seekNew()) count += deliverNew(x, end - count, options);
  x.out.enclose(start, count);
}

/** Delivers up to `most` new entries, starting at the current one, and returns their number. */
function deliverNew(x: Execution, most: number, options: Readonly<ReadOptions>): number {
  const { out, state } = x;
  const { isAcknowledged, minIdle } = options;
  // With CLAIM, each entry is followed by its idle time and its previous delivery count.
  const extra = minIdle < 0 ? 0 : 2;
  let count = 0;
  let bytes = 0;
  const { deliveredBytesMax } = state.limits;
  do {
    group.advance(stream, walk.id, firstId);
    collectId(count++, walk.id);
    const size = replyEntry(out, walk.block, extra);
    for (let i = 0; i < extra; i++) out.integer(0);
    bytes += size;
    x.work += size + stepsPerChange;
    if (!isAcknowledged) addWork(x, stepsPerPendingEntry);
  } while (count < most && bytes < deliveredBytesMax && !isBatchFull(x, out.bulkBytes) && walk.next());
  group.write(stream, groupName);
  if (isAcknowledged) return count;
  consumer.activeAt = x.now;
  for (let i = 0; i < count; i++) {
    // After XGROUP SETID, the entry may already be pending for another consumer.
    const before = pending.find(stream, group.number, id.read(idsView, i * streamIdBytes))
      ? pending.consumer
      : 0;
    pending.consumer = consumer.number;
    pending.deliveredAt = x.now;
    pending.deliveries = 1;
    pending.write(stream, before);
  }
  if (hasGrowthLimit(x, options) && count > reservedEntries(x, options)) {
    const rowsPerEntry = stream.metadata.hasDeliveryOrder ? 3 : 2;
    state.growthLimit.add(count * rowsPerEntry * bytesPerRow);
    if (!state.isInTransaction) state.growthLimit.commit();
  }
  return count;
}

/**
 * Checks that all pending entries that the consumer requests fit in one reply. If not, replies with an error
 * and returns false, because the consumer would mistake a truncated reply for a complete one.
 */
function canRedeliver(
  x: Execution,
  options: Readonly<ReadOptions>,
  after: readonly (StreamId | undefined)[],
): boolean {
  const { listingBytesMax, streamListingMax } = x.state.limits;
  const collectedMax = Math.min(streamListingMax, Math.ceil(workMaxOf(x) / stepsPerChange)) + 1;
  let entries = 0;
  let bytes = 0;
  for (const [i, from] of after.entries()) {
    if (from === undefined) continue;
    stream.open(x, options.firstKey + i);
    group.find(stream, groupName);
    if (!consumer.find(stream, group.number, consumerName)) continue;
    const count = collectPendingIds(from, Math.min(options.most || Number.POSITIVE_INFINITY, collectedMax));
    entries += count;
    if (refusesWork(x, count * (stepsPerChange + stepsPerListedPending))) return false;
    addWork(x, count * stepsPerListedPending);
    x.work += count * stepsPerChange;
    if (entries <= streamListingMax && !isOutOfWork(x)) {
      const size = replyCollected(discardingWriter, count, () => {});
      bytes += size;
      x.work += size;
    }
    if (entries > streamListingMax || bytes > listingBytesMax || isOutOfWork(x)) {
      const mostEntries = Number.isFinite(streamListingMax) ? `${streamListingMax} pending entries or ` : "";
      const most = `${mostEntries}${listingBytesMax} bytes`;
      x.out.error(
        `TOO_LARGE XREADGROUP would answer more than ${most}, use COUNT${orMoreMemory(x.state.limits, "listingBytesMax")}`,
      );
      return false;
    }
  }
  return true;
}

/** A writer that discards its output, used to measure the size of a reply. */
const discardingWriter = new ReplyWriter();
discardingWriter.muted = true;

/**
 * Redelivers up to `most` of the consumer's pending entries after the ID `from`. `canRedeliver` has already
 * counted the work.
 */
function redeliver(x: Execution, from: StreamId, most: number): void {
  const present: number[] = [];
  replyCollected(x.out, collectPendingIds(from, most), (place) => present.push(place));
  for (const position of present) {
    pending.find(stream, group.number, id.read(idsView, position * streamIdBytes));
    pending.deliveredAt = x.now;
    pending.deliveries = addInt64(pending.deliveries, 1) ?? pending.deliveries;
    pending.write(stream, consumer.number);
  }
}

/** Collects up to `most` of the consumer's pending IDs after `from` in `ids`. Returns their number. */
function collectPendingIds(from: StreamId, most: number): number {
  let count = 0;
  id.assign(from).forward();
  stream.seek(consumer.number, idKey.of(id));
  for (; count < most && stream.isAt(consumer.number); stream.tree.leaf.forward())
    collectId(count++, stream.readRowId(id));
  return count;
}

/**
 * Writes the first `count` entries whose IDs are in `ids`, and returns their size in bytes. Calls `found`
 * with the index of each entry that has not been deleted.
 */
function replyCollected(out: ReplyWriter, count: number, found: (place: number) => void): number {
  let bytes = 0;
  let isFound = false;
  out.array(count);
  for (let i = 0; i < count; i++) {
    id.read(idsView, i * streamIdBytes);
    // Pending entries are often consecutive, so try the next entry before searching.
    isFound = (isFound && walk.next() && walk.id.compare(id) === 0) || walk.find(stream, id);
    if (isFound) {
      bytes += replyEntry(out, walk.block);
      found(i);
    } else {
      out.array(2);
      replyId(out, id);
      out.nullArray();
    }
  }
  return bytes;
}

/**
 * A buffer of entry IDs. A command collects them first, because changing the stream invalidates its cursors.
 */
let ids: Buffer = Buffer.alloc(100 * streamIdBytes);
let idsView: DataView = viewOf(ids);

function collectId(place: number, which: StreamId): void {
  if (place * streamIdBytes === ids.length) {
    ids = Buffer.concat([ids, ids]);
    idsView = viewOf(ids);
  }
  which.write(idsView, place * streamIdBytes);
}

/** Shrinks `ids` after a large delivery. */
function releaseIds(): void {
  if (ids.length <= limits.elementBytesAtOnce) return;
  ids = Buffer.alloc(100 * streamIdBytes);
  idsView = viewOf(ids);
}

function xack(x: Execution): void {
  if (!openToWrite(x, stream)) return;
  const isFound = group.find(stream, readArgument(x, 2, groupName));
  const acknowledged = isFound ? readIds(x, 3) : [];
  if (acknowledged === undefined) return;
  let count = 0;
  for (const each of acknowledged) {
    if (!pending.find(stream, group.number, each)) continue;
    if (count++ === 0) {
      stream.touch();
      pending.find(stream, group.number, each);
    }
    pending.remove(stream);
  }
  x.work += count * stepsPerChange;
  if (count > 0) stream.save();
  x.out.integer(count);
}
