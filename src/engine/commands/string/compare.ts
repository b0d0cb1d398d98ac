import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { bytesOf, isCollection, modifiedOf, valueLength, valueStart } from "../../storage/memory/record.ts";
import { readInteger } from "../shared/arguments.ts";
import { notAnInteger } from "../shared/errors.ts";
import { findKey, findString, readString } from "../shared/lookup.ts";
import { replyValue } from "../shared/reply.ts";
import { removeRecord } from "../shared/values.ts";

/**
 * Commands for compare-and-swap on a key's value or modification revision. Unlike a value, a revision
 * identifies one write, so it reveals that a key was changed and changed back, or deleted and created again.
 */
export const compareCommands: EngineCommands = {
  getrev: { run: getrev, since: 1, allocates: "none", event: "none" },
  delex: { run: delex, since: 1, allocates: "none", event: ["generic", "del"] },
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

/**
 * DELEX of Redis 8.4, plus the condition IFREV, which works for keys of any type. No condition holds for an
 * absent key.
 */
function delex(x: Execution): void {
  const { args } = x;
  const handle = findKey(x, 1);
  if (args.count === 2) removeIf(x, handle, anything);
  else if (args.count !== 4) x.out.error("ERR wrong number of arguments for 'delex' command");
  else if (args.is(2, "ifrev")) removeIfRevision(x, handle);
  else if (handle !== 0 && isCollection(x.keyspace.arena, handle)) {
    x.out.error("ERR Key should be of string type if conditions are specified");
  } else if (args.is(2, "ifeq")) removeIf(x, handle, valueIs, 3);
  else if (args.is(2, "ifne")) removeIf(x, handle, valueIsNot, 3);
  else x.out.error("ERR Invalid condition. Use IFEQ, IFNE or IFREV");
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
  const { arena } = x.keyspace;
  const start = valueStart(arena, handle);
  const end = start + valueLength(arena, handle);
  return bytesOf(arena, handle).compare(args.bytes, args.start[index]!, args.end[index]!, start, end) === 0;
}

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
  x.out.error(notAnInteger);
  return undefined;
}
