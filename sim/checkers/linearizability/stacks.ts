import type { KeyAction } from "../../history/history.ts";
import type { Held } from "../register.ts";
import type { Candidate } from "./configuration.ts";

/**
 * Several unknown writes may be applied in a row before a reply shows their effect. Every ordering of every
 * subset is a candidate, and almost none leads to the observed reply. The tests in this file prune those that
 * certainly do not. They may return false positives, but never false negatives.
 */

/** Whether a step's effect and reply are independent of the key's previous state. */
export function isBlind({ step, isOptional }: Candidate): boolean {
  const type = step.parts[0]!.action.type;
  return type === "set" || type === "flush" || (type === "del" && isOptional);
}

/**
 * Whether the unknown writes in `more` could take the key from `held` to a state that explains the reply of
 * `seen`.
 */
export function mayLeadTo(held: Held, seen: Candidate, more: readonly Candidate[]): boolean {
  if (more.length === 0) return false;
  const value = seenValue(seen);
  if (value === undefined) return true;
  if (value === null) return more.some((step) => actionOf(step) === undefined);
  if (!more.some((step) => mayEndWith(step, value))) return false;
  const isGrowing = held.earliest === Infinity && more.every((step) => actionOf(step)?.type === "append");
  return !isGrowing || value.startsWith(held.value ?? "");
}

/**
 * Returns the value that the key must have had for this reply, or undefined if several values are possible.
 */
function seenValue({ step }: Candidate): string | null | undefined {
  const { action, reply } = step.parts[0]!;
  if (action.type === "get") return reply as string | null;
  return action.type === "cas" && reply === "OK" ? action.argument[0] : undefined;
}

/** Whether a step, applied last, can leave this value. */
function mayEndWith(step: Candidate, value: string): boolean {
  const action = actionOf(step);
  switch (action?.type) {
    case "append":
      return value.endsWith(action.argument);
    case "cas":
      return value === action.argument[1];
    case "incr":
      return /^-?\d+$/.test(value);
    default:
      return true;
  }
}

/** Returns the step's action if it is a single APPEND, compare-and-set or INCRBY, and undefined otherwise. */
function actionOf({ step }: Candidate): KeyAction | undefined {
  const { action } = step.parts[0]!;
  const isSimple = action.type === "append" || action.type === "cas" || action.type === "incr";
  return step.parts.length === 1 && isSimple ? action : undefined;
}
