import { isDeepStrictEqual } from "node:util";
import { nameOf } from "../../test/differential/conversation.ts";
import { isMasked } from "../../test/differential/exceptions.ts";
import type { ReplyTree } from "../../test/differential/reply-tree.ts";
import { commandIn } from "./scope.ts";

/** Whether the reply of a cluster is correct, given that of a single node. */
export type Check = (expected: ReplyTree, actual: ReplyTree) => boolean;

export const anyReply: Check = () => true;
export const equalReply: Check = isDeepStrictEqual;

/** Accepts the differences that the tests against Redis accept, and those that other clients or time cause. */
export function checkOf(args: readonly Buffer[]): Check {
  const name = nameOf(args);
  if (dependsOnOthers.test(name)) return (a, b) => (a.kind === "-") === (b.kind === "-");
  if (commandIn(args)?.flags.includes("admin")) return anyReply;
  if (/^h?(ttl|expiretime)$/.test(name)) return within(runSecondsMax);
  if (/^h?p(ttl|expiretime)$/.test(name)) return within(runSecondsMax * 1000);
  if (name === "xreadgroup") return (a, b) => equalReply(withoutIdleTimes(a), withoutIdleTimes(b));
  return (a, b) => equalReply(a, b) || isMasked({ args, isInline: false }, a, b, new Set());
}

/** Returns the check of EXEC, given those of the queued commands. */
export function checkOfAll(checks: readonly Check[]): Check {
  return (a, b) =>
    a.kind === b.kind &&
    a.head === b.head &&
    a.elements.every((one, at) => checks[at]!(one, b.elements[at]!));
}

/** Commands that see the keys of other clients, or the thresholds that a seed has lowered. */
const dependsOnOthers = /^(dbsize|randomkey|scan|object\|encoding)$/;

/** The longest simulated time between the execution of a command by the single node and by the cluster. */
const runSecondsMax = 120;

/** With the option CLAIM, a stream entry consists of its ID, its fields, its idle time and its delivery count. */
function withoutIdleTimes(reply: ReplyTree): ReplyTree {
  const elements = reply.elements.filter(({ kind }, at) => kind !== ":" || at !== 2);
  return { ...reply, elements: elements.map(withoutIdleTimes) };
}

/** Compares replies whose non-negative integers may differ by `distance`. */
function within(distance: number): Check {
  const check: Check = (a, b) => {
    if (a.elements.length > 0) return checkOfAll(a.elements.map(() => check))(a, b);
    const [left, right] = [Number(a.head), Number(b.head)];
    if (a.kind !== ":" || b.kind !== ":" || Math.min(left, right) < 0) return equalReply(a, b);
    return Math.abs(left - right) <= distance;
  };
  return check;
}
