import type { Int64 } from "../../../base/int64.ts";
import { StreamId } from "../../../base/stream-id.ts";
import { stepsPerChange } from "../../costs.ts";
import { workMaxOf } from "../../executor/command-work.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { addEntry, deleteEntry } from "../../structures/streams/entries.ts";
import { EntryWalk } from "../../structures/streams/entry-walk.ts";
import { insertEntry } from "../../structures/streams/insertion.ts";
import { canFinishTrim, trimByReferences } from "../../structures/streams/references.ts";
import { Stream } from "../../structures/streams/stream.ts";
import { Trim, trimStream } from "../../structures/streams/trim.ts";
import { readInteger } from "../shared/arguments.ts";
import { noSuchKey, wrongArity } from "../shared/errors.ts";
import { openToReadStream, openToWrite } from "../shared/lookup.ts";
import {
  type AddOptions,
  hasIdempotencyOption,
  readAddOptions,
  readId,
  readIds,
  readTrim,
} from "./arguments.ts";
import { freeExpiredIds, nameOfEntry, recordName, repliesToDuplicate } from "./idempotency.ts";
import { replyId } from "./reply.ts";

/** Commands that change a stream, and XLEN. Those for consumer groups are in groups.ts. */
export const streamCommands: EngineCommands = {
  xadd: {
    run: xadd,
    since: 7,
    newArguments: { since: 11, areIn: hasIdempotencyOption },
    allocates: "elements",
    event: ["stream", "xadd"],
  },
  xinsert: { run: xinsert, since: 11, allocates: "elements", event: ["stream", "xadd"] },
  xlen: { run: xlen, since: 7, allocates: "none", event: "none" },
  xdel: { run: xdel, since: 7, allocates: "elements", event: ["stream", "xdel"] },
  xtrim: { run: xtrim, since: 7, allocates: "result", event: ["stream", "xtrim"] },
  xsetid: { run: xsetid, since: 7, allocates: "elements", event: ["stream", "xsetid"] },
};

const stream = new Stream();
const walk = new EntryWalk();
const trim = new Trim();
const addition: AddOptions = {
  id: new StreamId(),
  open: "id",
  mustExist: false,
  producerAt: 0,
  isIidDerived: false,
};
const greatest = new StreamId().fill(-1);

function xadd(x: Execution): void {
  const { args, out } = x;
  const first = readAddOptions(x, trim, addition);
  if (first === 0) return;
  const texts = args.count - first;
  const { id, open } = addition;
  if (texts < 2 || texts % 2 === 1) {
    wrongArity(x);
    return;
  }
  if (open === "nothing" && id.isZero) {
    out.error("ERR The ID specified in XADD must be greater than 0-0");
    return;
  }
  if (!openToWrite(x, stream)) return;
  if (addition.mustExist && !stream.exists) {
    out.null();
    return;
  }
  const name = addition.producerAt === 0 ? undefined : nameOfEntry(x, addition, first);
  if (name !== undefined && repliesToDuplicate(x, stream, name)) return;
  if (!chooseId(x) || refusesTrim(x, 1)) return;
  addEntry(stream, { id, texts: args, first, fields: texts / 2 }, x.state.settings.encodingSizes);
  freeExpiredIds(x, stream);
  if (name !== undefined) recordName(x, stream, name, id);
  if (applyTrim(x) > 0 && x.state.changes.hasListeners) x.state.changes.also("xtrim");
  replyId(out, id);
}

/** XINSERT key id field value [field value ...]: replies 0 if the stream has an entry with that ID. */
function xinsert(x: Execution): void {
  const id = new StreamId();
  if (x.args.count % 2 === 0) wrongArity(x);
  else if (!readId(x, 2, id) || !openToWrite(x, stream)) return;
  else if (!stream.exists) x.out.error(noSuchKey);
  else if (id.isZero) x.out.error("ERR The ID specified in XINSERT must be greater than 0-0");
  else insert(x, id);
}

function insert(x: Execution, id: StreamId): void {
  const { args } = x;
  const exists = walk.find(stream, id);
  const texts = Array.from({ length: args.count - 3 }, (_, i) =>
    args.bytes.subarray(args.start[3 + i]!, args.end[3 + i]!),
  );
  if (id.compare(stream.metadata.lastId) > 0)
    addEntry(stream, { id, texts: args, first: 3, fields: texts.length / 2 }, x.state.settings.encodingSizes);
  else if (!exists) x.work += (insertEntry(stream, { id, texts }) + texts.length) * 4 * stepsPerChange;
  x.out.integer(exists ? 0 : 1);
}

/**
 * Generates the missing parts of the new entry's ID. Replies with an error and returns false if the ID cannot
 * be greater than the stream's last ID.
 */
function chooseId({ out, now, state }: Execution): boolean {
  const { id, open } = addition;
  const { lastId } = stream.metadata;
  if (lastId.isGreatest) {
    out.error("ERR The stream has exhausted the last possible ID, unable to add more items");
    return false;
  }
  if (open === "id") id.setTime(Math.max(0, now + state.wallAheadMs));
  const isSameTime = id.msHigh === lastId.msHigh && id.msLow === lastId.msLow;
  if (open === "id" ? id.compare(lastId) <= 0 : open === "sequence" && isSameTime) {
    id.assign(lastId).forward();
    // The sequence may have overflowed into the next millisecond, which is an error if the client gave the
    // timestamp.
    if (open === "id" || id.msLow === lastId.msLow) return true;
  } else if (id.compare(lastId) > 0) return true;
  out.error("ERR The ID specified in XADD is equal or smaller than the target stream top item");
  return false;
}

/**
 * Returns how many lookups a trim with DELREF or ACKED may do. Each costs at most `2 * stepsPerChange`. In a
 * transaction, the number is high enough to exceed the work limit, so that the trim is rolled back rather
 * than left incomplete.
 */
function lookupsMaxOf(x: Execution): number {
  const lookups = workMaxOf(x) / (x.maySlice ? 2 * stepsPerChange : stepsPerChange);
  return Math.min(x.state.limits.trimmedReferencesMax, lookups);
}

/**
 * Whether the trim's cost must be checked before it starts. This applies to an exact trim with DELREF or
 * ACKED that runs without a transaction's work limit, since nothing would roll it back if it stopped halfway.
 */
function isCheckedFirst(x: Execution): boolean {
  if (trim.references === "keepref" || trim.isApproximate) return false;
  return x.state.rules.bulkWrites && (x.maySlice || !Number.isFinite(x.workLeft));
}

/** Replies with an error and returns true if an exact trim, after `added` new entries, would take too long. */
function refusesTrim(x: Execution, added: 0 | 1): boolean {
  if (!isCheckedFirst(x) || canFinishTrim(stream, trim, added, lookupsMaxOf(x))) return false;
  x.work += workMaxOf(x) / 2;
  x.out.error(
    `TOO_LARGE an exact trim with ${trim.references.toUpperCase()} would take longer than ${workMaxOf(x) / 1e9} s: trim in several steps, or with ~`,
  );
  return true;
}

/** Trims the stream according to `trim`, and counts the work. Returns the number of removed entries. */
function applyTrim(x: Execution): number {
  const removed =
    trim.references === "keepref"
      ? trimStream(stream, trim)
      : trimByReferences(stream, trim, x, isCheckedFirst(x) ? Number.MAX_SAFE_INTEGER : lookupsMaxOf(x));
  if (removed === 0) return 0;
  x.work += removed + stepsPerChange;
  stream.save();
  return removed;
}

function xlen(x: Execution): void {
  if (openToReadStream(x, stream)) x.out.integer(stream.metadata.length);
}

function xdel(x: Execution): void {
  if (!openToWrite(x, stream)) return;
  const ids = stream.exists ? readIds(x, 2) : [];
  if (ids === undefined) return;
  let deleted = 0;
  for (const id of ids) if (deleteEntry(stream, id)) deleted++;
  x.work += ids.length * stepsPerChange;
  if (deleted > 0) stream.save();
  x.out.integer(deleted);
}

function xtrim(x: Execution): void {
  if (!readTrim(x, trim) || !openToWrite(x, stream) || refusesTrim(x, 0)) return;
  const removed = applyTrim(x);
  if (removed > 0) freeExpiredIds(x, stream);
  x.out.integer(removed);
}

/** The arguments of XSETID. */
const wanted = { id: new StreamId(), added: -1 as Int64, deletedId: new StreamId() };

function xsetid(x: Execution): void {
  const problem = readSetIdArguments(x);
  if (problem === alreadyReplied || (problem === "" && !openToWrite(x, stream))) return;
  const refusal = problem || validateSetId();
  if (refusal !== "") {
    x.out.error(`ERR ${refusal}`);
    return;
  }
  const { metadata } = stream;
  stream.touch();
  metadata.lastId.assign(wanted.id);
  if (wanted.added !== -1) metadata.added = wanted.added;
  if (!wanted.deletedId.isZero) metadata.deletedId.assign(wanted.deletedId);
  stream.save();
  x.out.ok();
}

/** Returned by `readSetIdArguments` when it has already written the error reply. */
const alreadyReplied = "answered";

/** Reads the arguments of XSETID into `wanted`. Returns an error message, or "" if they are valid. */
function readSetIdArguments(x: Execution): string {
  const { args } = x;
  wanted.added = -1;
  wanted.deletedId.fill(0);
  if (!readId(x, 2, wanted.id)) return alreadyReplied;
  for (let i = 3; i < args.count; i += 2) {
    const hasNext = i + 1 < args.count;
    if (hasNext && args.is(i, "entriesadded")) {
      const added = readInteger(x, i + 1);
      if (added === undefined) return alreadyReplied;
      if (added < 0) return "entries_added must be positive";
      wanted.added = added;
    } else if (hasNext && args.is(i, "maxdeletedid")) {
      if (!readId(x, i + 1, wanted.deletedId)) return alreadyReplied;
      if (wanted.id.compare(wanted.deletedId) < 0)
        return "The ID specified in XSETID is smaller than the provided max_deleted_entry_id";
    } else return "syntax error";
  }
  return "";
}

/** Returns why XSETID cannot be applied to the open stream, or "". */
function validateSetId(): string {
  const { metadata, exists } = stream;
  if (!exists) return "no such key";
  if (wanted.id.compare(metadata.deletedId) < 0)
    return "The ID specified in XSETID is smaller than current max_deleted_entry_id";
  if (!walk.seekBack(stream, greatest)) return "";
  if (wanted.id.compare(walk.id) < 0)
    return "The ID specified in XSETID is smaller than the target stream top item";
  if (wanted.added !== -1 && metadata.length > wanted.added)
    return "The entries_added specified in XSETID is smaller than the target stream length";
  return "";
}
