import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { deadlineOf, modifiedOf } from "../../storage/memory/record.ts";
import { findKey, findString, readString } from "../shared/lookup.ts";
import { replyValue, replyValueOrNull } from "../shared/reply.ts";
import { clearDeadline, hasPassed, setDeadline } from "../shared/ttl.ts";
import { putArgument, removeRecord } from "../shared/values.ts";
import { revisionIs, valueIs } from "./compare.ts";
import {
  deadlineFromOptions,
  GET,
  IFEQ,
  IFREV,
  KEEPTTL,
  NX,
  options,
  optionsOfGetex,
  optionsOfSet,
  PERSIST,
  parseOptions,
  readDeadline,
  XX,
} from "./options.ts";

/** SET and its variants, and GETEX, which shares SET's expiry options. */
export const setCommands: EngineCommands = {
  set: { run: set, since: 1, allocates: "request", event: ["string", "set"] },
  setnx: { run: setnx, since: 1, allocates: "request", event: ["string", "set"] },
  setex: { run: setex, since: 1, allocates: "request", event: ["string", "set"] },
  psetex: { run: psetex, since: 1, allocates: "request", event: ["string", "set"] },
  getset: { run: getset, since: 1, allocates: "request", event: ["string", "set"] },
  getex: { run: getex, since: 1, allocates: "value", event: ["generic", "expire"] },
  mset: { run: mset, since: 1, allocates: "request", event: ["string", "set"] },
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
  if ((flags & (NX | XX | IFEQ | IFREV | GET | KEEPTTL)) === 0) {
    setUntil(x, 2, deadline);
    x.out.ok();
  } else {
    setIf(x, flags, comparison, deadline);
  }
}

function setIf(x: Execution, flags: number, comparison: number, deadline: number): void {
  const old = findOld(x, flags);
  if (old === undefined) return;
  const allowed = isAllowed(x, flags, comparison, old);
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
 * Returns the handle of the record that SET replaces, or 0 for a missing key. GET and IFEQ require a string:
 * for another type, replies with an error and returns undefined.
 */
function findOld(x: Execution, flags: number): number | undefined {
  if ((flags & GET) !== 0) return readString(x, 1);
  return (flags & IFEQ) !== 0 ? findString(x, 1) : findKey(x, 1);
}

function isAllowed(x: Execution, flags: number, comparison: number, old: number): boolean {
  if ((flags & NX) !== 0) return old === 0;
  if ((flags & XX) !== 0) return old !== 0;
  if ((flags & IFEQ) !== 0) return old !== 0 && valueIs(x, old, comparison);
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
  if (changes.isHeard) changes.also("expire");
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
  x.out.error(`ERR wrong number of arguments for '${x.command.fullName}' command`);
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
