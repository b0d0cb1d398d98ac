import type { EngineCommands } from "../../executor/engine-command.ts";
import { setEvent } from "../../executor/events.ts";
import type { Execution } from "../../executor/execution.ts";
import { deadlineOf, modifiedOf } from "../../storage/memory/record.ts";
import { wrongArity } from "../shared/errors.ts";
import { findKey, findString, readString } from "../shared/lookup.ts";
import { replyValue, replyValueOrNull } from "../shared/reply.ts";
import { clearDeadline, hasPassed, setDeadline } from "../shared/ttl.ts";
import { putArgument, removeRecord } from "../shared/values.ts";
import { checkDigest, digestIs, revisionIs, valueIs } from "./compare.ts";
import {
  conditions,
  deadlineFromOptions,
  GET,
  hasNewCondition,
  IFDEQ,
  IFDNE,
  IFEQ,
  IFNE,
  IFREV,
  KEEPTTL,
  NX,
  options,
  optionsOfGetex,
  optionsOfMsetex,
  optionsOfSet,
  PERSIST,
  parseOptions,
  readDeadline,
  valueConditions,
  XX,
} from "./options.ts";

/** SET and its variants, and GETEX, which shares SET's expiry options. */
export const setCommands: EngineCommands = {
  set: {
    run: set,
    since: 1,
    newArguments: { since: 8, areIn: hasNewCondition },
    allocates: "request",
    event: ["string", "set"],
  },
  setnx: { run: setnx, since: 1, allocates: "request", event: ["string", "set"] },
  setex: { run: setex, since: 1, allocates: "request", event: ["string", "set"] },
  psetex: { run: psetex, since: 1, allocates: "request", event: ["string", "set"] },
  getset: { run: getset, since: 1, allocates: "request", event: ["string", "set"] },
  getex: { run: getex, since: 1, allocates: "value", event: ["generic", "expire"] },
  mset: { run: mset, since: 1, allocates: "request", event: ["string", "set"] },
  msetex: { run: msetex, since: 8, allocates: "request", event: ["string", "set"] },
  msetnx: { run: msetnx, since: 1, allocates: "request", event: ["string", "set"] },
};

function set(x: Execution): void {
  if (x.args.count === 3) {
    putArgument(x, 1, 2, 0);
    x.out.ok();
    return;
  }
  if (!parseOptions(x, 3, optionsOfSet)) return;
  const { flags, comparison } = options;
  const deadline = options.time === 0 ? 0 : deadlineFromOptions(x);
  if (options.time !== 0 && deadline === 0) return;
  if ((flags & (conditions | GET | KEEPTTL)) === 0) {
    setUntil(x, 2, deadline);
    x.out.ok();
  } else {
    setIf(x, flags, comparison, deadline);
  }
}

function setIf(x: Execution, flags: number, comparison: number, deadline: number): void {
  const old = findOld(x, flags);
  if (old === undefined) return;
  const fits = fitsExistence(flags, old);
  if (fits && (flags & (IFDEQ | IFDNE)) !== 0 && old !== 0 && !checkDigest(x, comparison)) return;
  const allowed = fits && fitsComparison(x, flags, comparison, old);
  // Write the old value to the reply before it is replaced.
  if ((flags & GET) !== 0) replyValueOrNull(x, old);
  else if (!allowed) x.out.null();
  if (!allowed) return;
  const keeps = (flags & KEEPTTL) !== 0 && old !== 0;
  const written = keeps ? putArgument(x, 1, 2, deadlineOf(x.keyspace.arena, old)) : setUntil(x, 2, deadline);
  if ((flags & GET) !== 0) return;
  // Reply with the new revision, which the client needs for its next IFREV. It is 0 if the expiry time was in
  // the past, so that no key was stored.
  if ((flags & IFREV) !== 0) x.out.integer(written === 0 ? 0 : modifiedOf(x.keyspace.arena, written));
  else x.out.ok();
}

/**
 * Returns the handle of the record that SET replaces, or 0 for a missing key. GET and comparisons require a string:
 * for another type, replies with an error and returns undefined.
 */
function findOld(x: Execution, flags: number): number | undefined {
  if ((flags & GET) !== 0) return readString(x, 1);
  // With NX, an existing key is never compared.
  return (flags & valueConditions) !== 0 && (flags & NX) === 0 ? findString(x, 1) : findKey(x, 1);
}

/** Whether NX or XX allows replacing the record `old`, which is 0 for a missing key. */
function fitsExistence(flags: number, old: number): boolean {
  return (flags & (old === 0 ? XX : NX)) === 0;
}

function fitsComparison(x: Execution, flags: number, comparison: number, old: number): boolean {
  if ((flags & IFEQ) !== 0) return old !== 0 && valueIs(x, old, comparison);
  if ((flags & IFNE) !== 0) return old === 0 || !valueIs(x, old, comparison);
  if ((flags & IFDEQ) !== 0) return old !== 0 && digestIs(x, old, comparison);
  if ((flags & IFDNE) !== 0) return old === 0 || !digestIs(x, old, comparison);
  if ((flags & IFREV) !== 0) return revisionIs(x, old, comparison);
  return true;
}

/**
 * Sets the first key to argument `value` with the expiry time `deadline` (0 for none), and returns its record
 * handle. If that time has passed, deletes the key and returns 0.
 */
function setUntil(x: Execution, value: number, deadline: number): number {
  if (deadline === 0) return putArgument(x, 1, value, 0);
  if (!hasPassed(x, deadline)) return putWithDeadline(x, value, deadline);
  const old = findKey(x, 1);
  if (old !== 0) removeRecord(x, old);
  return 0;
}

function putWithDeadline(x: Execution, value: number, deadline: number): number {
  const { changes } = x.state;
  const handle = putArgument(x, 1, value, deadline);
  if (changes.hasListeners) changes.also("expire");
  return handle;
}

function setnx(x: Execution): void {
  if (findKey(x, 1) !== 0) {
    x.out.integer(0);
    return;
  }
  putArgument(x, 1, 2, 0);
  x.out.integer(1);
}

function setex(x: Execution): void {
  setFor(x, 1000);
}

function psetex(x: Execution): void {
  setFor(x, 1);
}

function setFor(x: Execution, unitMs: number): void {
  const deadline = readDeadline(x, 2, unitMs, false);
  if (deadline === 0) return;
  putWithDeadline(x, 3, deadline);
  x.out.ok();
}

function getset(x: Execution): void {
  const old = readString(x, 1);
  if (old === undefined) return;
  replyValueOrNull(x, old);
  putArgument(x, 1, 2, 0);
}

function getex(x: Execution): void {
  if (!parseOptions(x, 2, optionsOfGetex)) return;
  const handle = readString(x, 1);
  if (handle === undefined) return;
  if (handle === 0) {
    x.out.null();
    return;
  }
  const deadline = options.time === 0 ? 0 : deadlineFromOptions(x);
  if (options.time !== 0 && deadline === 0) return;
  replyValue(x, handle);
  if (options.time !== 0) setDeadline(x, handle, deadline);
  else if ((options.flags & PERSIST) !== 0) clearDeadline(x, handle);
}

/** Whether MSET or MSETNX has a value for each key. If not, replies with an error. */
function hasPairs(x: Execution): boolean {
  if (x.args.count % 2 === 1) return true;
  wrongArity(x);
  return false;
}

function mset(x: Execution): void {
  if (!hasPairs(x)) return;
  putPairs(x);
  x.out.ok();
}

function msetnx(x: Execution): void {
  if (!hasPairs(x)) return;
  for (let i = 1; i < x.args.count; i += 2) {
    if (findKey(x, i) === 0) continue;
    x.out.integer(0);
    return;
  }
  putPairs(x);
  x.out.integer(1);
}

function putPairs(x: Execution): void {
  for (let i = 1; i < x.args.count; i += 2) putArgument(x, i, i + 1, 0);
}

/** MSETEX numkeys key value … [NX | XX] [expiry]: sets all keys with one TTL, or none if a condition fails. */
function msetex(x: Execution): void {
  const end = readPairsEnd(x);
  if (end === 0 || !parseOptions(x, end, optionsOfMsetex)) return;
  const { flags } = options;
  const deadline = options.time === 0 ? 0 : deadlineFromOptions(x);
  if (options.time !== 0 && deadline === 0) return;
  for (let key = 2; key < end && (flags & conditions) !== 0; key += 2) {
    if (fitsExistence(flags, findKey(x, key))) continue;
    x.out.integer(0);
    return;
  }
  for (let key = 2; key < end; key += 2) putPair(x, key, deadline, (flags & KEEPTTL) !== 0);
  x.out.integer(1);
}

/** Reads numkeys of MSETEX. Returns the index after the last value, or 0 after replying with an error. */
function readPairsEnd({ args, out }: Execution): number {
  const count = Number(args.integer(1) ?? 0);
  if (count < 1 || count >= 2 ** 31) out.error("ERR invalid numkeys value");
  else if (2 + 2 * count > args.count) out.error("ERR wrong number of key-value pairs");
  else return 2 + 2 * count;
  return 0;
}

function putPair(x: Execution, key: number, deadline: number, keepsTtl: boolean): void {
  if (deadline === 0) {
    const old = keepsTtl ? findKey(x, key) : 0;
    putArgument(x, key, key + 1, old === 0 ? 0 : deadlineOf(x.keyspace.arena, old));
  } else if (hasPassed(x, deadline)) {
    const old = findKey(x, key);
    if (old !== 0) removeRecord(x, old);
  } else {
    // Unlike for SET, Redis reports "expire" before "set".
    setEvent(x, "expire");
    putArgument(x, key, key + 1, deadline);
    if (x.state.changes.hasListeners) x.state.changes.also("set");
  }
}
