import { isWrite, keysOf, type Operation, type Part, partsOf } from "../../history/history.ts";
import type { KeyPart, KeyStep } from "../register.ts";

export interface KeyHistories {
  readonly steps: ReadonlyMap<string, readonly KeyStep[]>;
  /**
   * Keys involved in RENAME. They depend on another key and cannot be checked alone, so the replay checks
   * them.
   */
  readonly left: ReadonlySet<string>;
}

/**
 * Splits a history by key. Linearizability is local (Herlihy and Wing, theorem 1): if the whole history has a
 * valid order, so does its projection to one key, with a transaction as one step on each of its keys. The
 * replay in revision order checks that transactions are atomic across keys.
 */
export function keyHistories(history: readonly Operation[]): KeyHistories {
  const steps = new Map<string, KeyStep[]>();
  const left = new Set<string>();
  const judged = history.filter(isJudged);
  for (const operation of judged) for (const key of keysOf(operation)) steps.set(key, []);
  for (const operation of judged) {
    const parts = partsOf(operation);
    const keys = parts.some(({ action }) => action.type === "flush") ? steps.keys() : keysOf(operation);
    for (const key of keys) {
      const own = parts.filter((part) => touches(part, key));
      if (own.some(({ action }) => action.type === "rename")) left.add(key);
      else if (own.length > 0) steps.get(key)!.push({ operation, parts: own as KeyPart[] });
    }
  }
  for (const key of left) steps.delete(key);
  return { steps, left };
}

/** Excludes failed operations, reads without a reply, and reads in modes with weaker guarantees. */
function isJudged(operation: Operation): boolean {
  if (operation.outcome === "failed") return false;
  if (isWrite(operation)) return true;
  return operation.outcome === "known" && operation.mode === "linearizable";
}

function touches({ action }: Part, key: string): boolean {
  if (action.type === "flush") return true;
  return action.key === key || (action.type === "rename" && action.argument === key);
}
