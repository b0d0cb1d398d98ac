import { stepsPerDeadline } from "../../costs.ts";
import type { EngineCommands } from "../../executor/engine-command.ts";
import { setEvent } from "../../executor/events.ts";
import type { Execution } from "../../executor/execution.ts";
import { wallTimeOf } from "../../storage/keys/deadline.ts";
import { Span } from "../../storage/trees/item.ts";
import { Hash } from "../../structures/collections/hash.ts";
import { isAllowed } from "../keys/expiry.ts";
import { readArgument } from "../shared/arguments.ts";
import { openToRead, openToWrite } from "../shared/lookup.ts";
import { hasPassed } from "../shared/ttl.ts";
import {
  atMillisecond,
  atSecond,
  milliseconds,
  readFieldDeadline,
  readFields,
  seconds,
  type TimeUnit,
} from "./field-arguments.ts";
import { expireSyntax, readFieldOptions } from "./field-options.ts";

const setsExpiry = { since: 4, allocates: "elements", event: ["hash", "hexpire"] } as const;
const reads = { since: 4, allocates: "none", event: "none" } as const;

/** Commands that set, read or remove the TTLs of hash fields. */
export const fieldDeadlineCommands: EngineCommands = {
  hexpire: { run: (x) => expire(x, seconds), ...setsExpiry },
  hpexpire: { run: (x) => expire(x, milliseconds), ...setsExpiry },
  hexpireat: { run: (x) => expire(x, atSecond), ...setsExpiry },
  hpexpireat: { run: (x) => expire(x, atMillisecond), ...setsExpiry },
  httl: { run: (x) => replyTimes(x, seconds), ...reads },
  hpttl: { run: (x) => replyTimes(x, milliseconds), ...reads },
  hexpiretime: { run: (x) => replyTimes(x, atSecond), ...reads },
  hpexpiretime: { run: (x) => replyTimes(x, atMillisecond), ...reads },
  hpersist: { run: persist, since: 4, allocates: "elements", event: ["hash", "hpersist"] },
};

const hash = new Hash();
const field = new Span();
const value = new Span();

/** Redis' per-field reply codes for the commands in this file. */
const absent = -2;
const noTtl = -1;
const conditionNotMet = 0;
const done = 1;
const deleted = 2;

function expire(x: Execution, unit: TimeUnit): void {
  if (!openToWrite(x, hash)) return;
  const deadline = readFieldDeadline(x, 2, unit);
  if (deadline === 0) return;
  const options = readFieldOptions(x, expireSyntax);
  if (options === undefined) return;
  const { first, end, condition } = options;
  const isExpired = hasPassed(x, deadline);
  if (isExpired) reportDeletion(x);
  x.out.array(end - first);
  x.work += (end - first) * stepsPerDeadline;
  x.extraWork += (end - first) * hash.elements.searchSteps;
  hash.beginBatch();
  for (let i = first; i < end; i++) x.out.integer(expireField(x, i, condition, deadline, isExpired));
  hash.release();
}

/**
 * Changes the command's keyspace event to "hdel", as Redis does when an expiry time in the past deletes
 * fields.
 */
export function reportDeletion(x: Execution): void {
  setEvent(x, "hdel");
}

function expireField(
  x: Execution,
  index: number,
  condition: number,
  deadline: number,
  isOver: boolean,
): number {
  if (!hash.find(readArgument(x, index, field))) return absent;
  if (!isAllowed(x, condition, hash.deadline, deadline)) return conditionNotMet;
  if (isOver) hash.remove(field);
  else setDeadline(x, deadline);
  return isOver ? deleted : done;
}

/**
 * Sets the expiry time of the current field, or removes it if `deadline` is 0. Adding or removing a TTL
 * copies the value, which adds to the command's CPU cost.
 */
function setDeadline(x: Execution, deadline: number): void {
  hash.readValue(value);
  x.work += value.length;
  hash.expire(field, deadline);
}

/** Replies with the TTL or the Unix expiry time of each field. Seconds are rounded up. */
function replyTimes(x: Execution, { ms, isAbsolute }: TimeUnit): void {
  if (!openToRead(x, hash)) return;
  const first = readFields(x, 2);
  if (first === 0) return;
  const { wallAheadMs } = x.state;
  const sinceMs = isAbsolute ? 0 : x.now + wallAheadMs;
  x.out.array(x.args.count - first);
  for (let i = first; i < x.args.count; i++) {
    const exists = hash.find(readArgument(x, i, field));
    const deadline = exists ? hash.deadline : 0;
    if (deadline === 0) x.out.integer(exists ? noTtl : absent);
    else x.out.integer(Math.ceil((wallTimeOf(deadline, wallAheadMs) - sinceMs) / ms));
  }
}

function persist(x: Execution): void {
  if (!openToWrite(x, hash)) return;
  const first = readFields(x, 2);
  if (first === 0) return;
  x.out.array(x.args.count - first);
  x.work += (x.args.count - first) * stepsPerDeadline;
  hash.beginBatch();
  for (let i = first; i < x.args.count; i++) x.out.integer(persistField(x, i));
  hash.release();
}

function persistField(x: Execution, index: number): number {
  if (!hash.find(readArgument(x, index, field))) return absent;
  if (hash.deadline === 0) return noTtl;
  setDeadline(x, 0);
  return done;
}
