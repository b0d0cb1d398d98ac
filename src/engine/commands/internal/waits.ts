import { u48Max } from "../../../base/numbers.ts";
import { Arguments } from "../../../protocol/arguments.ts";
import { prefixLength } from "../../../protocol/commands/prefixes.ts";
import { commandOf } from "../../../protocol/commands/table.ts";
import { confirmHeld, undoHeld } from "../../executor/blocked/holding.ts";
import type { Blocking, EngineCommands } from "../../executor/engine-command.ts";
import type { Execution } from "../../executor/execution.ts";
import { crossSlot, slotRefusal, streamsMoving } from "../../executor/slot-check.ts";
import { endWaiter } from "../../state/waiters/replies.ts";
import { awaitedKey, isServed, type Waiter } from "../../state/waiters/waiter.ts";
import type { Wanted } from "../../state/waiters/waiters.ts";
import { createdOf, modifiedOf } from "../../storage/memory/record.ts";
import { countOf, kindOf } from "../../storage/trees/head.ts";
import { readCount } from "../shared/arguments.ts";
import { reject, syntaxError } from "../shared/errors.ts";
import { findKey } from "../shared/lookup.ts";
import { readLongDouble } from "../string/counters.ts";

/**
 * Internal commands that cluster members write to the Raft log for blocked clients:
 *
 *     KVORUM WAIT member deadline [SEEN revision term] command …
 *                                                  executes a blocking command for a client of `member`
 *     KVORUM CONFIRM id revision …                 confirms that the clients of these offers are connected
 *     KVORUM DOUBT member revision                 requires a confirmation for commands that blocked after `revision`
 *     KVORUM UNBLOCK TIMEOUT | ERROR | GONE id …   ends blocked commands; GONE means the client has disconnected
 *     KVORUM PRESENT member …                      drops the blocked commands of all members not listed
 */
export const waitCommands: EngineCommands = {
  "kvorum|wait": { run: wait, since: 7, allocates: "value", event: "none" },
  "kvorum|confirm": { run: confirm, since: 9, allocates: "none", event: "none" },
  "kvorum|doubt": { run: doubt, since: 9, allocates: "none", event: "none" },
  "kvorum|unblock": { run: unblock, since: 7, allocates: "none", event: "none" },
  "kvorum|present": { run: present, since: 7, allocates: "none", event: "none" },
};

function wait(x: Execution): void {
  const { state, args, out } = x;
  const deadline = readCount(x, 3, 0, syntaxError);
  if (deadline === undefined) return;
  if (args.lengthOf(2) > memberBytesMax) {
    out.error(syntaxError);
    return;
  }
  const commandAt = prefixLength("wait", args);
  const seen = commandAt > 4 ? numberAt(args, 5) : undefined;
  const term = commandAt > 4 ? numberAt(args, 6) : 0;
  inner.takeRest(args, commandAt);
  const { call } = state.waiters;
  call.begin({ member: args.text(2), deadline, session: 0, sequence: 0, term, seen });
  const command = commandOf(inner);
  const refusal = state.shard.isActive ? slotRefusal(state, command, inner, x.db) : "";
  if (refusal === "") x.executor.executeWithin(command, inner, out);
  else call.refuse(withStreamIds(refusal, inner));
  call.end();
  inner.clear();
}

/** Adds the IDs of an XREAD to its refusal. If the command has blocked before, they have replaced the client's `$`. */
function withStreamIds(refusal: string, args: Arguments): string {
  if (refusal === crossSlot || !args.is(0, "xread")) return refusal;
  let at = 1;
  while (at < args.count && !args.is(at, "streams")) at++;
  const ids = args.copiesOf().slice(Math.ceil((at + 1 + args.count) / 2));
  const isId = (id: Buffer): boolean => id.length <= streamIdBytesMax && /^(\d+-\d+|\+)$/.test(String(id));
  return ids.length > 0 && ids.every(isId) ? streamsMoving + ids.join(" ") : refusal;
}

/** The length of two 64-bit numbers and a hyphen. */
const streamIdBytesMax = 41;

function confirm(x: Execution): void {
  const { state, args, out } = x;
  for (let i = 2; i + 1 < args.count; i += 2) {
    const waiter = state.waiters.find(numberAt(args, i));
    if (waiter === undefined || waiter.state.name === "queued") continue;
    if (waiter.state.revision !== numberAt(args, i + 1)) continue;
    if (isServed(waiter)) confirmHeld(x, waiter);
    else if (waiter.state.name === "reserved") state.waiters.confirm(waiter, waiter.state);
  }
  out.simple("OK");
}

function doubt({ state, args, out }: Execution): void {
  state.waiters.doubt(args.text(2), numberAt(args, 3));
  out.simple("OK");
}

/** Reads a revision or term that a member has written; 0 if it is invalid. */
export function numberAt(args: Arguments, index: number): number {
  const value = args.integer(index);
  return typeof value === "number" && value > 0 && value < u48Max ? value : 0;
}

function unblock(x: Execution): void {
  const { state, args, out } = x;
  const named = new Map<number, Waiter>();
  let id: number | undefined = 0;
  for (let i = 3; i < args.count && id !== undefined; i++) {
    id = readCount(x, i, 1, syntaxError);
    const waiter = state.waiters.find(id ?? 0);
    // CLIENT UNBLOCK does not affect a client that was already served.
    if (waiter !== undefined && (args.is(2, "gone") || !isServed(waiter))) named.set(waiter.id, waiter);
  }
  if (args.is(2, "gone")) removeAll(x, [...named.values()]);
  else
    for (const waiter of named.values())
      endWaiter(state, waiter, (to) =>
        args.is(2, "error") ? to.error("UNBLOCKED client unblocked via CLIENT UNBLOCK") : to.nullArray(),
      );
  if (id !== undefined) out.integer(named.size);
}

function present(x: Execution): void {
  const { state, args, out } = x;
  const members = new Set<string>();
  for (let i = 2; i < args.count; i++) members.add(args.text(i));
  const lost = state.waiters.all().filter(({ member }) => !members.has(member));
  removeAll(x, lost);
  out.integer(lost.length);
}

/** Removes waiters whose clients or members seem to be gone. */
function removeAll(x: Execution, lost: readonly Waiter[]): void {
  const { waiters } = x.state;
  for (const waiter of undoHeld(x, lost)) {
    waiters.remove(waiter);
    waiters.callers.removed(waiter);
  }
}

/**
 * Blocks a command that has found no data. Where blocking is not allowed, as in a transaction, replies with
 * null immediately.
 */
export function waitFor(x: Execution, wanted: Wanted): void {
  if (!x.state.waiters.begin(x, wanted)) x.out.nullArray();
}

/** Whether a blocking command takes any data immediately: it cannot block, or `needsOffer` is false for all keys. */
export function takesAtOnce({ state: { waiters, limits }, args }: Execution): boolean {
  const { caller } = waiters.call;
  if (caller === undefined || (waiters.presence.isInOrder(caller.term) && !waiters.hasReservations))
    return true;
  return args.to - args.from > limits.waiterBytesMax;
}

/**
 * Whether a blocking command may take the data of an existing key only through an offer: others have offers, or the
 * data may have been added after its client was last seen.
 */
export function needsOffer(x: Execution, key: number, group: string): boolean {
  const { waiters } = x.state;
  const { term, seen } = waiters.call.caller!;
  if (waiters.hasReservations && waiters.reserved(awaitedKey(x.db, x.args.text(key)), group) > 0) return true;
  if (waiters.presence.isInOrder(term)) return false;
  if (seen === undefined) return true;
  // The earlier commands of this entry were submitted before the client was last seen.
  if (seen >= waiters.presence.revision) return false;
  const handle = findKey(x, key);
  const { arena } = x.keyspace;
  return modifiedOf(arena, handle) > seen && createdOf(arena, handle) <= waiters.presence.revision;
}

/** Blocks a pop, and returns true, if its first existing key has data that it may take only through an offer. */
export function waitsForOffer(x: Execution, wanted: Wanted): boolean {
  if (takesAtOnce(x)) return false;
  for (let key = wanted.firstKey; key < wanted.endKey; key++) {
    const handle = findKey(x, key);
    if (handle === 0) continue;
    if (kindOf(x.keyspace.arena, handle) !== wanted.kind || !needsOffer(x, key, "")) return false;
    return x.state.waiters.begin(x, { ...wanted, needsOffer: true });
  }
  return false;
}

/** Returns `Blocking.share` for a command that pops up to `most` elements from a collection of this kind. */
export function popShare(kind: number, most: (x: Execution) => number = () => 1): Blocking["share"] {
  return (x, key, reserved) => {
    const handle = findKey(x, key);
    const { arena } = x.keyspace;
    if (handle === 0 || kindOf(arena, handle) !== kind) return 0;
    return Math.max(0, Math.min(most(x), countOf(arena, handle) - reserved));
  };
}

/**
 * Reads the timeout of a blocking command in seconds, and returns it in ms; 0 means forever. Replies with an
 * error and returns undefined if it is invalid.
 */
export function readTimeout(x: Execution, index: number): number | undefined {
  const { args, out, now } = x;
  // Most clients send whole seconds, which need no long double arithmetic.
  const whole = args.integer(index);
  if (typeof whole === "number" && whole >= 0 && whole < 2 ** 31) return whole * 1000;
  const seconds = readLongDouble(x, args.bytes, args.start[index]!, args.end[index]!);
  if (seconds === undefined) return reject(x, "ERR timeout is not a float or out of range");
  // The factor (1 - 2^-50) compensates for floating-point error: 0.07 s would otherwise round up to 71 ms.
  const ms = Math.ceil(Number(seconds.mantissa) * 1000 * 2 ** seconds.exponent * (1 - 2 ** -50));
  if (ms > longMax) out.error("ERR timeout is out of range");
  else if (ms < 0) out.error("ERR timeout is negative");
  else if (ms > longMax - now) out.error("ERR timeout is out of range");
  else return ms;
  return undefined;
}

const longMax = 2 ** 63;
/** The maximum length of a cluster member's name. The replicated state stores this length in one byte. */
const memberBytesMax = 255;
/** The arguments of the wrapped command. One object is enough, since KVORUM WAIT cannot be nested. */
const inner = new Arguments();
