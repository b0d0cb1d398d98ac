import { parseInt64 } from "../../../base/int64.ts";
import { stepsPerElement } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { checkOverdueFields } from "../../storage/keys/expired-keys.ts";
import {
  bytesOf,
  deadlineOf,
  firstWord,
  isCollection,
  isRaw,
  keyLength,
  modifiedOf,
  recordBytes,
  shortFormFlag,
  valueLength,
  valueStart,
  wordsOf,
} from "../../storage/memory/record.ts";
import { slotBytes } from "../../storage/memory/size-classes.ts";
import { countOf, kindOf, kinds } from "../../storage/trees/head.ts";
import { addWork } from "../../structures/added-work.ts";
import { defaultEncodingLimits } from "../../structures/collections/encodings.ts";
import { valueTypeOf } from "../../types/index.ts";
import { treeBytesOf } from "../../types/size.ts";
import { readInteger } from "../shared/arguments.ts";
import { syntaxError } from "../shared/errors.ts";
import { inspectKey, peekKey } from "../shared/peek.ts";

/** OBJECT and MEMORY USAGE, which report how a value is stored, using the encoding names of Redis. */
export const introspectCommands: EngineCommands = {
  "object|encoding": { run: encoding, since: 1, allocates: "none", event: "none" },
  "object|freq": { run: freq, since: 1, allocates: "none", event: "none" },
  "object|idletime": { run: idletime, since: 1, allocates: "none", event: "none" },
  "object|refcount": { run: refcount, since: 1, allocates: "none", event: "none" },
  "memory|usage": { run: memoryUsage, since: 1, allocates: "none", event: "none" },
};

/** Redis shares one object for each integer below this. */
const sharedIntegers = 10_000;
/** The reference count that Redis reports for a shared integer. */
const sharedCount = 2 ** 31 - 1;

function encoding(x: Execution): void {
  const { state, keyspace } = x;
  const handle = inspectKey(x, 2);
  if (handle === 0) {
    x.out.null();
    return;
  }
  if (kindOf(keyspace.arena, handle) === kinds.list)
    addWork(x, Math.min(countOf(keyspace.arena, handle), measuredElementsMax) * stepsPerElement);
  const thresholds = state.isInTransaction ? defaultEncodingLimits : state.forms;
  x.out.bulkText(valueTypeOf(keyspace.arena, handle).encoding(keyspace, handle, thresholds));
}

/**
 * Maximum number of list elements examined to determine the encoding. Only the first 8 KiB of a listpack
 * matter, and no more elements than this fit in them.
 */
const measuredElementsMax = 4_096;

/**
 * OBJECT FREQ. Only an LFU policy counts accesses. The counts differ between cluster members, so inside a
 * transaction, which must be deterministic, the reply is an error.
 */
function freq(x: Execution): void {
  const { accesses } = x.state;
  const handle = inspectKey(x, 2);
  if (handle === 0) x.out.null();
  else if (accesses.kinds[x.db] !== "lfu" || x.state.isInTransaction) x.out.error(notTracked);
  else x.out.integer(accesses.frequency(x.keyspace, x.keyspace.hashOf(handle), x.now));
}

const notTracked =
  "ERR An LFU maxmemory policy is not selected, access frequency not tracked. Please note that when " +
  "switching between policies at runtime LRU and LFU data will take some time to adjust.";

/**
 * OBJECT IDLETIME. The server has merged the access times of the other members (shards/idle-times.ts). It cannot do
 * that for a script, which gets 0 unless this member knows of all reads. The reply is also 0 where it could affect
 * replicated state: in a script that may write, and in a transaction whose reply a write session stores.
 */
function idletime(x: Execution): void {
  const { accesses, writeTimes } = x.state;
  const kind = accesses.kinds[x.db];
  const handle = inspectKey(x, 2);
  if (handle === 0) x.out.null();
  else if (x.state.isInTransaction && !x.out.isForClient) x.out.integer(0);
  else if (kind === "lfu") x.out.error(isTracked);
  else if (!x.maySlice && !x.out.isForClient && kind !== "lru" && accesses.hasPeers()) x.out.integer(0);
  else {
    const hash = x.keyspace.hashOf(handle);
    const writtenMs = writeTimes.timeOf(modifiedOf(x.keyspace.arena, handle), x.now);
    const idleMs =
      kind === "lru"
        ? accesses.idleMs(x.keyspace, hash, x.now)
        : x.now - Math.max(writtenMs, accesses.knownSinceMs, accesses.lastReadMs(x.keyspace, hash, x.now));
    x.out.integer(Math.floor(Math.max(0, idleMs) / 1000));
  }
}

const isTracked =
  "ERR An LFU maxmemory policy is selected, idle time not tracked. Please note that when switching between policies " +
  "at runtime LRU and LFU data will take some time to adjust.";

function refcount(x: Execution): void {
  const handle = inspectKey(x, 2);
  if (handle === 0) {
    x.out.null();
    return;
  }
  const { arena } = x.keyspace;
  if (isCollection(arena, handle)) {
    x.out.integer(1);
    return;
  }
  const start = valueStart(arena, handle);
  const value = parseInt64(bytesOf(arena, handle), start, start + valueLength(arena, handle));
  const shared = value !== undefined && value >= 0 && value < sharedIntegers && !isRaw(arena, handle);
  x.out.integer(shared ? sharedCount : 1);
}

function memoryUsage(x: Execution): void {
  const { args } = x;
  for (let i = 3; i < args.count; i += 2) {
    const isSamples = i + 1 < args.count && args.is(i, "samples");
    const samples = isSamples ? readInteger(x, i + 1) : -1;
    if (samples === undefined) return;
    if (samples < 0) {
      x.out.error(syntaxError);
      return;
    }
  }
  const handle = peekKey(x, 2);
  if (handle === 0) x.out.null();
  else x.out.integer(bytesTakenBy(x, handle));
}

/**
 * Returns the bytes used by a record, its collection trees, its index entry and its entry in the expiry heap.
 * It counts the slot that a new record of this size would get, because a record that has shrunk may occupy a
 * larger slot on some cluster members than on others.
 */
function bytesTakenBy(x: Execution, handle: number): number {
  const { arena } = x.keyspace;
  checkOverdueFields(x.keyspace, handle);
  // Ignore `shortFormFlag`, which selects a shorter record layout. It differs between cluster members, depending
  // on their release and on the snapshot that they started from.
  const shape = wordsOf(arena, handle)[firstWord(handle)]! & ~shortFormFlag;
  const recordSlotBytes = slotBytes(recordBytes(shape, keyLength(arena, handle), valueLength(arena, handle)));
  const elements = treeBytesOf(x.keyspace, handle);
  return recordSlotBytes + elements + entryBytes + (deadlineOf(arena, handle) === 0 ? 0 : heapEntryBytes);
}

/** The bytes that one key takes in the hash index: an 8-byte slot at the typical load factor. */
const entryBytes = 10;
const heapEntryBytes = 4;
