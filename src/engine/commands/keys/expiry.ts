import type { EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { spanOf } from "../../state/waiters/waiter.ts";
import { isLater, wallTimeOf } from "../../storage/keys/deadline.ts";
import { deadlineOf } from "../../storage/memory/record.ts";
import { readInteger } from "../shared/arguments.ts";
import { findKey } from "../shared/lookup.ts";
import { inspectKey } from "../shared/peek.ts";
import { clearDeadline, refuseTime, setDeadline, toDeadline } from "../shared/ttl.ts";

const reads = { since: 1, allocates: "none", event: "none" } as const;

/** Commands that set, read or remove the TTL of a key. */
export const expiryCommands: EngineCommands = {
  expire: { run: (x) => expire(x, 1000, false), since: 1, allocates: "value", event: ["generic", "expire"] },
  pexpire: { run: (x) => expire(x, 1, false), since: 1, allocates: "value", event: ["generic", "expire"] },
  expireat: { run: (x) => expire(x, 1000, true), since: 1, allocates: "value", event: ["generic", "expire"] },
  pexpireat: { run: (x) => expire(x, 1, true), since: 1, allocates: "value", event: ["generic", "expire"] },
  ttl: { run: (x) => replyTime(x, x.now + x.state.wallAheadMs, 1000), ...reads },
  pttl: { run: (x) => replyTime(x, x.now + x.state.wallAheadMs, 1), ...reads },
  expiretime: { run: (x) => replyTime(x, 0, 1000), ...reads },
  pexpiretime: { run: (x) => replyTime(x, 0, 1), ...reads },
  persist: { run: persist, since: 1, allocates: "value", event: ["generic", "persist"] },
};

const NX = 1;
const XX = 2;
const GT = 4;
const LT = 8;

function expire(x: Execution, unitMs: number, isAbsolute: boolean): void {
  const conditions = x.args.count === 3 ? 0 : parseConditions(x);
  if (conditions < 0) return;
  const deadline = readExpiryTime(x, unitMs, isAbsolute);
  if (deadline === 0) return;
  if (x.state.returns.isTracking) expirePopped(x, conditions, deadline);
  const handle = findKey(x, 1);
  const allowed = handle !== 0 && isAllowed(x, conditions, deadlineOf(x.keyspace.arena, handle), deadline);
  if (allowed) setDeadline(x, handle, deadline);
  x.out.integer(allowed ? 1 : 0);
}

/** Changes the expiry time of the elements that were popped from the key and may be put back. */
function expirePopped(x: Execution, conditions: number, deadline: number): void {
  x.state.returns.changeDeadline(x.db, spanOf(x, 1), (old) =>
    isAllowed(x, conditions, old, deadline) ? deadline : old,
  );
}

/** Returns the flag for NX, XX, GT or LT in argument `index`, or 0 if the argument is none of them. */
export function conditionAt({ args }: Execution, index: number): number {
  if (args.is(index, "nx")) return NX;
  if (args.is(index, "xx")) return XX;
  if (args.is(index, "gt")) return GT;
  return args.is(index, "lt") ? LT : 0;
}

/**
 * Whether the NX, XX, GT and LT flags allow the new expiry time. `old` is 0 if there is no TTL, which GT and
 * LT treat as infinite.
 */
export function isAllowed(x: Execution, conditions: number, old: number, deadline: number): boolean {
  if (conditions === 0) return true;
  const { wallAheadMs } = x.state;
  if ((conditions & NX) !== 0 && old !== 0) return false;
  if ((conditions & XX) !== 0 && old === 0) return false;
  if ((conditions & GT) !== 0 && (old === 0 || !isLater(deadline, old, wallAheadMs))) return false;
  return (conditions & LT) === 0 || old === 0 || isLater(old, deadline, wallAheadMs);
}

/**
 * Parses NX, XX, GT and LT, starting at argument 3, and returns their flags. Replies with an error and
 * returns -1 on invalid input.
 */
function parseConditions(x: Execution): number {
  const { args } = x;
  let found = 0;
  for (let i = 3; i < args.count; i++) {
    const condition = conditionAt(x, i);
    if (condition === 0) return refuse(x, `ERR Unsupported option ${args.quoted(i)}`);
    found |= condition;
  }
  if ((found & NX) !== 0 && found !== NX) {
    return refuse(x, "ERR NX and XX, GT or LT options at the same time are not compatible");
  }
  if ((found & GT) !== 0 && (found & LT) !== 0) {
    return refuse(x, "ERR GT and LT options at the same time are not compatible");
  }
  return found;
}

function refuse(x: Execution, text: string): number {
  x.out.error(text);
  return -1;
}

/**
 * Parses the time argument of EXPIRE, PEXPIRE, EXPIREAT or PEXPIREAT and returns the expiry time, which may
 * be in the past. Replies with an error and returns 0 on invalid input.
 */
function readExpiryTime(x: Execution, unitMs: number, isAbsolute: boolean): number {
  const time = readInteger(x, 2);
  if (time === undefined) return 0;
  return unitMs !== 1 && time < secondsMin ? refuseTime(x) : toDeadline(x, time, unitMs, isAbsolute);
}

/** The lowest number of seconds that Redis accepts: as milliseconds, it still fits into 64 bits. */
const secondsMin = -9_223_372_036_854_775n;

/**
 * Replies with the wall-clock time from `sinceMs` until the key expires, in units of `unitMs` and rounded to
 * the nearest. The reply is -2 for a missing key and -1 for a key without a TTL.
 */
function replyTime(x: Execution, sinceMs: number, unitMs: number): void {
  const handle = inspectKey(x, 1);
  const deadline = handle === 0 ? 0 : deadlineOf(x.keyspace.arena, handle);
  if (handle === 0) x.out.integer(-2);
  else if (deadline === 0) x.out.integer(-1);
  else {
    const leftMs = wallTimeOf(deadline, x.state.wallAheadMs) - sinceMs;
    x.out.integer(unitMs === 1 ? leftMs : Math.floor((leftMs + 500) / unitMs));
  }
}

function persist(x: Execution): void {
  if (x.state.returns.isTracking) expirePopped(x, 0, 0);
  const handle = findKey(x, 1);
  x.out.integer(handle !== 0 && clearDeadline(x, handle) ? 1 : 0);
}
