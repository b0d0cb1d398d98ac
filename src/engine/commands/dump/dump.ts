import { KvorumError } from "../../../base/errors.ts";
import { limits } from "../../../base/limits.ts";
import { decodeDump, dumpFooterBytes, finishDump, isStreamDump, wrongFooter } from "../../../rdb/dump.ts";
import { RdbInput } from "../../../rdb/input.ts";
import { Output } from "../../../rdb/output.ts";
import { ValueWriter } from "../../../rdb/write-value.ts";
import {
  stepsPerChange,
  stepsPerDump,
  stepsPerDumpedElement,
  stepsPerHashedByte,
  stepsPerThrow,
} from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Budget, Steps } from "../../executor/long/budget.ts";
import { isLarge, runJob, runsInSlices } from "../../executor/long/runner.ts";
import { abortIfOutOfWork } from "../../executor/work.ts";
import { kindOf, kinds, mayHaveFieldTtls, stringLength } from "../../storage/trees/head.ts";
import { putDocument } from "../json/stored.ts";
import { readInteger } from "../shared/arguments.ts";
import { reject, syntaxError } from "../shared/errors.ts";
import { findKey, readKey } from "../shared/lookup.ts";
import { hasPassed, toDeadline } from "../shared/ttl.ts";
import { removeRecord } from "../shared/values.ts";
import { continueStream, putStream, takeStream, writeStream } from "./dumped-stream.ts";
import {
  type Dumped,
  dumpBytesMaxOf,
  emitElements,
  emitString,
  hasFieldDeadlines,
  isDumpedByElement,
  openDumped,
  tooLarge,
  writeByType,
  writeLongString,
} from "./dumped-value.ts";
import { GatheredValue } from "./gathered-value.ts";
import {
  filterPayloadAt,
  isFilterPayloadAt,
  isModulePayloadAt,
  isTooRecent,
  modulePayloadAt,
  recentPayloadAt,
} from "./recent-payloads.ts";
import { filterAt, putFilter } from "./restored-filter.ts";
import { documentAt, RestoredValue, ValueCheck } from "./restored-value.ts";

/** Commands that serialize and deserialize values in the RDB format of Redis. */
export const dumpCommands: EngineCommands = {
  dump: { run: dump, since: 4, allocates: "none", event: "none" },
  restore: {
    run: restore,
    since: 4,
    newArguments: [recentPayloadAt(3), modulePayloadAt(3), filterPayloadAt(3)],
    allocates: "result",
    event: ["generic", "restore"],
  },
  "restore-asking": {
    run: restore,
    since: 9,
    newArguments: filterPayloadAt(3),
    allocates: "result",
    event: ["generic", "restore"],
  },
  xrestore: {
    run: xrestore,
    since: 7,
    newArguments: recentPayloadAt(2),
    allocates: "result",
    event: ["stream", "xadd"],
  },
};

/**
 * The RDB version that DUMP writes by default. Redis rejects payloads of a later version than its own: version 9
 * suits Redis 5 and later, but hash field TTLs need version 12. The reply to a transaction may be stored in a
 * client session, which is replicated state. So a change to these versions, or to the encodings that the `rdb`
 * module chooses, must be gated on a new engine version.
 */
const defaultRdbVersion = 9;
const versionWithDeadlines = 12;

function dump(x: Execution): void {
  x.extraWork += stepsPerDump;
  const handle = readKey(x, 1);
  if (handle === 0) {
    x.out.null();
    return;
  }
  const { arena } = x.keyspace;
  const kind = kindOf(arena, handle);
  if (kind === kinds.stream) dumpWith(x, writeStream);
  else if (kind === kinds.chunked && stringLength(arena, handle) > limits.rdbPackedBytesMax)
    dumpWith(x, writeLongString);
  else if (isDumpedByElement(kind)) dumpElements(x, handle);
  else dumpWith(x, writeByType);
}

function dumpElements(x: Execution, handle: number): void {
  const hasDeadlines = hasFieldDeadlines(x, handle);
  const collection = openDumped(x, handle);
  runJob(x, {
    isolation: "snapshot",
    ...(collection && { collection }),
    // A hash with field TTLs reports 0 elements, so that it is dumped without yielding. Otherwise fields
    // could expire after their count has been written.
    elements: collection === undefined || mayHaveFieldTtls(x.keyspace.arena, handle) ? 0 : collection.count,
    steps: (own, budget, opened: Dumped | undefined) =>
      replyPayload(own, budget, opened ?? handle, hasDeadlines),
  });
}

/** Replies with the payload of `value`: a collection, or the record handle of a string. */
function* replyPayload(x: Execution, budget: Budget, value: Dumped | number, hasDeadlines: boolean): Steps {
  const version = hasDeadlines ? versionWithDeadlines : defaultRdbVersion;
  const out = new Output();
  const writer = new ValueWriter(out, version);
  // Release 0.1.0 rounds integers near 2^53 (see `roundsIntegers`). That is reproduced only in a
  // transaction or script, whose reply can become replicated state and so must match on all members.
  writer.roundsLargeIntegers = x.state.isInTransaction && roundsIntegers(x);
  try {
    if (typeof value === "number") emitString(x, value, writer);
    else yield* emitElements(x, budget, value, writer, hasDeadlines);
  } catch (error) {
    replyError(x, error);
    return;
  }
  writer.end();
  replyDump(x, finishDump(out, version));
}

function dumpWith(x: Execution, write: typeof writeLongString): void {
  const out = new Output();
  try {
    replyDump(x, finishDump(out, write(x, out)));
  } catch (error) {
    replyError(x, error);
  }
}

/** Replies with a payload, unless the encoding of its elements has made it too long for RESTORE. */
function replyDump(x: Execution, payload: Buffer): void {
  if (payload.length <= limits.dumpPayloadBytesMax) x.out.bulk(payload, 0, payload.length);
  else replyError(x, tooLarge(x, `values that it can encode in ${limits.dumpPayloadBytesMax} bytes`));
}

const check = new ValueCheck();
const restored = new RestoredValue();

function restore(x: Execution): void {
  if (!parseOptions(x)) return;
  const old = findKey(x, 1);
  if (old !== 0 && !options.replaces) {
    x.out.error("BUSYKEY Target key name already exists.");
    return;
  }
  const deadline = readDeadline(x);
  if (deadline === undefined) return;
  const { args } = x;
  const [from, to] = [args.start[3]!, args.end[3]!];
  try {
    if (isTooRecent(x, 3)) throw wrongFooter();
    // The payload may be corrupt at its very end, so all of it is validated before the first change.
    check.begins(x);
    if (x.state.rules.applications && isStreamDump(args.bytes, from, to)) {
      const value = streamAt(x, 3);
      putDecoded(x, old, deadline, () => putStream(x, value, deadline));
      return;
    }
    if (x.state.rules.bloomFilters && isFilterPayloadAt(args, 3)) {
      restoreFilter(x, old, deadline);
      return;
    }
    if (x.state.rules.jsonDocuments && isModulePayloadAt(args, 3)) {
      const document = documentAt(x, 3);
      putDecoded(x, old, deadline, () => putDocument(x, 1, document, deadline));
      return;
    }
    decodeDump(args.bytes, from, to, check, dumpBytesMaxOf(x, "string"), roundsIntegers(x));
  } catch (error) {
    replyError(x, error);
    return;
  } finally {
    check.forget();
  }
  putChecked(x, old, deadline);
}

/** Replaces the record `old` (0 if the key is absent) by calling `put`, or removes it if `deadline` has passed. */
function putDecoded(x: Execution, old: number, deadline: number, put: () => void): void {
  if (deadline === 0 || !hasPassed(x, deadline)) put();
  else if (old !== 0) removeRecord(x, old);
  if (x.changed) recordRestore(x);
  x.out.ok();
}

function restoreFilter(x: Execution, old: number, deadline: number): void {
  const filter = filterAt(x, 3);
  const given = { ...options };
  if (deadline !== 0 && hasPassed(x, deadline)) putDecoded(x, old, deadline, () => {});
  else
    putFilter(x, filter, deadline, (own) => {
      recordRestore(own, given);
      own.out.ok();
    });
}

/** XRESTORE key payload: appends one more part of a stream that is too large for a single RESTORE. */
function xrestore(x: Execution): void {
  const { args } = x;
  try {
    if (!isTooRecent(x, 2) && isStreamDump(args.bytes, args.start[2]!, args.end[2]!))
      continueStream(x, streamAt(x, 2));
    else x.out.error("ERR the payload is no DUMP of a stream, or its version or checksum are wrong");
  } catch (error) {
    replyError(x, error);
  }
}

/** Decodes the stream payload in argument `index`. Throws KvorumError if it is corrupt or too large. */
function streamAt(x: Execution, index: number): ReturnType<typeof takeStream> {
  const { bytes, start, end } = x.args;
  const input = new RdbInput(bytes, start[index]! + 1, end[index]! - dumpFooterBytes, dumpBytesMaxOf(x));
  input.setRounding(roundsIntegers(x));
  return takeStream(x, input, bytes[start[index]!]!);
}

/**
 * Whether DUMP and RESTORE must round integers near 2^53, to get the same result as cluster members on
 * release 0.1.0. See `Text.roundsLargeIntegers`.
 */
function roundsIntegers({ state }: Execution): boolean {
  return !state.rules.exactRestoredIntegers;
}

/** Replaces the record `old` (0 if the key is absent) with the value that was just validated. */
function putChecked(x: Execution, old: number, deadline: number): void {
  const { args } = x;
  if (deadline === 0 || !hasPassed(x, deadline)) {
    const { elements, bytes, hasDeadlines } = check;
    // Building a tree is faster than inserting each element, so transactions do that too.
    const isBuilt = x.state.rules.bulkWrites ? isLarge(elements, bytes) : runsInSlices(x, elements, bytes);
    if (isBuilt && !hasDeadlines) {
      x.work += elements * stepsPerDumpedElement + bytes * stepsPerHashedByte;
      const given = { ...options };
      runJob(x, {
        isolation: "write",
        elements,
        bytes,
        steps: (own, budget) => putInSlices(own, budget, deadline, given),
      });
      return;
    }
    x.work += elements * stepsPerChange + bytes * stepsPerHashedByte;
    if (abortIfOutOfWork(x)) return;
    restored.begins(x, deadline, check);
    decodeDump(args.bytes, args.start[3]!, args.end[3]!, restored, undefined, roundsIntegers(x));
  }
  // Nothing was stored if the key's TTL, or that of all fields of a hash, has already passed.
  if (!x.changed && old !== 0) removeRecord(x, old);
  if (x.changed) recordRestore(x);
  x.out.ok();
}

function* putInSlices(x: Execution, budget: Budget, deadline: number, given: typeof options): Steps {
  const { args } = x;
  // Yield first, because this event loop iteration has already spent its time on validating the payload.
  yield;
  const value = new GatheredValue(x);
  decodeDump(args.bytes, args.start[3]!, args.end[3]!, value, undefined, roundsIntegers(x));
  yield* value.store(budget, deadline);
  recordRestore(x, given);
  x.out.ok();
}

/** The options of the running RESTORE. */
const options = {
  replaces: false,
  /** ABSTTL: the TTL argument is a Unix time. */
  isAbsolute: false,
  /** The values of IDLETIME and FREQ, or -1 if not given. */
  idleSeconds: -1,
  frequency: -1,
};

/** Reads the options into `options`. Replies with an error and returns false on invalid input. */
function parseOptions(x: Execution): boolean {
  const { args } = x;
  options.replaces = false;
  options.isAbsolute = false;
  options.idleSeconds = -1;
  options.frequency = -1;
  for (let i = 4; i < args.count; i++) {
    const hasNext = i + 1 < args.count;
    if (args.is(i, "replace")) options.replaces = true;
    else if (args.is(i, "absttl")) options.isAbsolute = true;
    else if (args.is(i, "idletime") && hasNext && options.frequency < 0) {
      const seconds = readInteger(x, ++i);
      if (seconds === undefined) return false;
      if (seconds < 0) return refuse(x, "ERR Invalid IDLETIME value, must be >= 0");
      options.idleSeconds = Number(seconds);
    } else if (args.is(i, "freq") && hasNext && options.idleSeconds < 0) {
      const frequency = readInteger(x, ++i);
      if (frequency === undefined) return false;
      if (frequency < 0 || frequency > 255)
        return refuse(x, "ERR Invalid FREQ value, must be >= 0 and <= 255");
      options.frequency = Number(frequency);
    } else return refuse(x, syntaxError);
  }
  return true;
}

function refuse(x: Execution, text: string): false {
  x.out.error(text);
  return false;
}

/**
 * Parses the TTL argument and returns the expiry time, or 0 for none. Replies with an error and returns
 * undefined on invalid input.
 */
function readDeadline(x: Execution): number | undefined {
  const time = readInteger(x, 2);
  if (time === undefined) return undefined;
  if (time < 0) return reject(x, "ERR Invalid TTL value, must be >= 0");
  if (time === 0) return 0;
  return toDeadline(x, time, 1, options.isAbsolute) || undefined;
}

/** Records the type of the new value for notifications, and IDLETIME or FREQ for the eviction policy. */
function recordRestore(x: Execution, { idleSeconds, frequency }: typeof options = options): void {
  const { accesses, changes } = x.state;
  const hasAccess = accesses.kinds[x.db] !== undefined && (idleSeconds >= 0 || frequency >= 0);
  const handle = hasAccess || changes.hasListeners ? findKey(x, 1) : 0;
  if (handle === 0) return;
  changes.copied(x.keyspace, handle);
  if (hasAccess)
    accesses.brought(x.keyspace, x.keyspace.hashOf(handle), idleSeconds * 1_000, frequency, x.now);
}

/**
 * Replies with the reason why a value cannot be encoded or decoded. Like Redis, it gives no details for a
 * corrupt payload.
 */
function replyError(x: Execution, error: unknown): void {
  if (!(error instanceof KvorumError)) throw error;
  x.extraWork += stepsPerThrow;
  x.out.error(error.message.startsWith(badFormat) ? `ERR ${badFormat}` : `${error.code} ${error.message}`);
}

const badFormat = "Bad data format";
