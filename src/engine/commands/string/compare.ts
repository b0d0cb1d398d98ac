import { xxh3, xxh3InParts } from "../../../base/hash/xxh3.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import { stepsPerDigest, stepsPerDigestedByte } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { modifiedOf, valueStart, viewOfPage } from "../../storage/memory/record.ts";
import { isChunked, stringLength, typeOf } from "../../storage/trees/head.ts";
import { openString } from "../../structures/strings/string-reader.ts";
import { readInteger } from "../shared/arguments.ts";
import { notAnInteger, reject, wrongArity } from "../shared/errors.ts";
import { findKey, findString, readString, readStringInParts } from "../shared/lookup.ts";
import { replyValue } from "../shared/reply.ts";
import { removeRecord } from "../shared/values.ts";

/**
 * Commands for compare-and-swap on a key's value, digest or modification revision. Unlike a value, a revision
 * identifies one write, so it reveals that a key was changed and changed back, or deleted and created again.
 */
export const compareCommands: EngineCommands = {
  getrev: { run: getrev, since: 1, allocates: "none", event: "none" },
  digest: { run: digest, since: 8, allocates: "none", event: "none" },
  delex: {
    run: delex,
    since: 1,
    newArguments: { since: 8, areIn: comparesDigest },
    allocates: "none",
    event: ["generic", "del"],
  },
  delifeq: { run: delifeq, since: 1, allocates: "none", event: ["generic", "del"] },
};

/**
 * GETREV: replies with the value and its modification revision, for use with SET … IFREV and DELEX … IFREV.
 */
function getrev(x: Execution): void {
  const handle = readString(x, 1);
  if (handle === undefined) return;
  if (handle === 0) {
    x.out.nullArray();
    return;
  }
  x.out.array(2);
  replyValue(x, handle);
  x.out.integer(modifiedOf(x.keyspace.arena, handle));
}

function digest(x: Execution): void {
  const handle = readStringInParts(x, 1);
  if (handle === 0) x.out.null();
  else if (handle !== undefined) x.out.bulkText(digestOf(x, handle));
}

/**
 * DELEX of Redis 8.4, plus the condition IFREV, which works for keys of any type. No condition holds for an
 * absent key.
 */
function delex(x: Execution): void {
  const { args } = x;
  const handle = findKey(x, 1);
  if (args.count === 2) removeIf(x, handle, anything);
  else if (args.count !== 4) wrongArity(x);
  else if (args.is(2, "ifrev")) removeIfRevision(x, handle);
  else if (handle !== 0 && typeOf(x.keyspace.arena, handle) !== 0) {
    x.out.error("ERR Key should be of string type if conditions are specified");
  } else if (args.is(2, "ifeq")) removeIf(x, handle, valueIs, 3);
  else if (args.is(2, "ifne")) removeIf(x, handle, valueIsNot, 3);
  else if (!x.state.rules.redis8Arguments) x.out.error("ERR Invalid condition. Use IFEQ, IFNE or IFREV");
  else if (handle === 0) x.out.integer(0);
  else if (!comparesDigest(args)) x.out.error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
  else if (checkDigest(x, 3)) removeIf(x, handle, args.is(2, "ifdeq") ? digestIs : digestIsNot, 3);
}

function comparesDigest(args: Arguments): boolean {
  return args.count === 4 && (args.is(2, "ifdeq") || args.is(2, "ifdne"));
}

/** DELIFEQ key value (from Valkey 9.0): deletes the key if it has that value. */
function delifeq(x: Execution): void {
  const handle = findString(x, 1);
  if (handle !== undefined) removeIf(x, handle, valueIs, 2);
}

function removeIfRevision(x: Execution, handle: number): void {
  const revision = readRevision(x, 3);
  if (revision !== undefined) removeIf(x, handle, revisionIs, revision);
}

type Condition = (x: Execution, handle: number, compared: number) => boolean;

function removeIf(x: Execution, handle: number, holds: Condition, compared = 0): void {
  const removes = handle !== 0 && holds(x, handle, compared);
  if (removes) removeRecord(x, handle);
  x.out.integer(removes ? 1 : 0);
}

function anything(): boolean {
  return true;
}

function valueIsNot(x: Execution, handle: number, index: number): boolean {
  return !valueIs(x, handle, index);
}

/** Whether the value of a record equals an argument. */
export function valueIs(x: Execution, handle: number, index: number): boolean {
  const { args } = x;
  const string = openString(x.keyspace, handle);
  if (string.length !== args.lengthOf(index)) return false;
  return string.bytes().compare(args.bytes, args.start[index]!, args.end[index]!) === 0;
}

/** Checks that an argument has the length of a digest. If not, replies with an error and returns false. */
export function checkDigest(x: Execution, index: number): boolean {
  if (x.args.lengthOf(index) === digestLength) return true;
  x.out.error(`ERR must be exactly ${digestLength} hexadecimal characters`);
  return false;
}

/** Whether the digest of a record's value equals an argument, in upper or lower case. */
export function digestIs(x: Execution, handle: number, index: number): boolean {
  return x.args.text(index).toLowerCase() === digestOf(x, handle);
}

function digestIsNot(x: Execution, handle: number, index: number): boolean {
  return !digestIs(x, handle, index);
}

/** Returns the XXH3 hash of a record's value, in hexadecimal. */
function digestOf(x: Execution, handle: number): string {
  const { arena } = x.keyspace;
  const [start, length] = [valueStart(arena, handle), stringLength(arena, handle)];
  x.work += stepsPerDigest + length * stepsPerDigestedByte;
  const hash = isChunked(arena, handle)
    ? xxh3InParts(length, (from, to) => openString(x.keyspace, handle).bytes(from, to))
    : xxh3(viewOfPage(arena, handle), start, start + length);
  return hash.toString(16).padStart(digestLength, "0");
}

const digestLength = 16;

/** Whether record `handle` was last modified at `revision`. Revision 0 matches a missing key. */
export function revisionIs(x: Execution, handle: number, revision: number): boolean {
  return revision === (handle === 0 ? 0 : modifiedOf(x.keyspace.arena, handle));
}

/**
 * Reads an argument as a non-negative revision. Replies with an error and returns undefined on invalid input.
 */
export function readRevision(x: Execution, index: number): number | undefined {
  const revision = readInteger(x, index);
  if (revision === undefined) return undefined;
  // Losing precision is harmless: revisions have 48 bits, so a number above 2^53 cannot match one.
  if (revision >= 0) return Number(revision);
  return reject(x, notAnInteger);
}
