import { keysOf, type Operation, type PartAction, type PartReply, partsOf } from "../history/history.ts";
import { simLimits } from "../limits.ts";
import {
  absent,
  type Held,
  type KeyStep,
  sameHeld,
  sightsAtAnyTime,
  statesAfter,
  type Tolerance,
} from "./register.ts";

/**
 * The candidate states of a key. There is only one unless an outcome is unknown or expiry is near. Undefined
 * means any state.
 */
export type Possible = readonly Held[] | undefined;

/** The states of one key, by revision. */
interface Row {
  readonly revisions: number[];
  readonly states: Possible[];
}

/** The inclusive range of revisions that a read may have observed. */
export interface Window {
  readonly from: number;
  readonly to: number;
}

/**
 * The state of each key at each revision, according to a simple model. Whether a key with a TTL had expired
 * is left open, since expiry.ts checks that.
 */
export class Timeline {
  readonly tolerance: Tolerance;
  readonly #rows: Map<string, Row> = new Map();

  constructor(tolerance: Tolerance) {
    this.tolerance = tolerance;
  }

  get keys(): Iterable<string> {
    return this.#rows.keys();
  }

  at(key: string, revision: number): Possible {
    const row = this.#rows.get(key);
    const place = row === undefined ? 0 : firstBeyond(row.revisions, revision);
    return place === 0 ? nothing : row!.states[place - 1];
  }

  /** Sets a key's states from `revision` on. No later revision of the key may have been recorded yet. */
  put(key: string, revision: number, states: Possible): void {
    const row = this.#rows.get(key) ?? { revisions: [], states: [] };
    this.#rows.set(key, row);
    if (row.revisions.at(-1) === revision) row.states.pop();
    else row.revisions.push(revision);
    row.states.push(bounded(states));
  }

  /** Returns the revisions after `from` and up to `to` at which the operation's keys changed. */
  changes(operation: Operation, { from, to }: Window): number[] {
    const revisions = new Set<number>();
    for (const key of keysOf(operation)) {
      const all = this.#rows.get(key)?.revisions ?? [];
      for (let i = firstBeyond(all, from); i < all.length && all[i]! <= to; i++) revisions.add(all[i]!);
    }
    return [...revisions].sort((a, b) => a - b);
  }

  /** Whether the state at this revision explains the replies of an operation that changed nothing. */
  explains(operation: Operation, revision: number): boolean {
    return partsOf(operation).every(({ action, reply }) => {
      if (action.type === "flush") return true;
      const states = this.at(action.key, revision);
      return this.after(states, stepOf(operation, action, reply))?.length !== 0;
    });
  }

  /**
   * Returns the first revision in the window that explains the operation. If it reported a revision, only
   * that one is tried.
   */
  match(operation: Operation, window: Window): number | undefined {
    const { revision } = operation;
    if (revision !== undefined) {
      const isInside = revision >= window.from && revision <= window.to;
      return isInside && this.explains(operation, revision) ? revision : undefined;
    }
    if (window.from > window.to) return undefined;
    if (this.explains(operation, window.from)) return window.from;
    return this.changes(operation, window).find((change) => this.explains(operation, change));
  }

  /** Returns the candidate states after a step. The result is empty if no state explains its reply. */
  after(states: Possible, step: KeyStep): Possible {
    const { action, reply } = step.parts[0]!;
    if (states === undefined) {
      // SET and DEL determine the state regardless of the previous one.
      const isKnown = reply !== undefined && (action.type === "set" || action.type === "del");
      return isKnown ? statesAfter(absent, withoutReply(step), this.tolerance) : undefined;
    }
    return union(states.flatMap((held) => statesAfter(held, step, this.tolerance, sightsAtAnyTime(held))));
  }
}

const nothing: Possible = [absent];

/** Converts one part of an operation to a step on its key. RENAME acts as a DEL on its source key. */
export function stepOf(operation: Operation, action: PartAction, reply: PartReply | undefined): KeyStep {
  if (action.type !== "rename") return { operation, parts: [{ action, reply }] };
  const known = reply === undefined ? undefined : reply === "OK" ? 1 : 0;
  return { operation, parts: [{ action: { type: "del", key: action.key }, reply: known }] };
}

function withoutReply({ operation, parts }: KeyStep): KeyStep {
  return { operation, parts: parts.map(({ action }) => ({ action, reply: undefined })) };
}

export function union(states: readonly Held[]): readonly Held[] {
  if (states.length <= 1) return states;
  return states.filter((state, i) => states.findIndex((other) => sameHeld(state, other)) === i);
}

function bounded(states: Possible): Possible {
  return states !== undefined && states.length > simLimits.possibleValuesMax ? undefined : states;
}

/** Returns the index of the first number greater than `limit` in a sorted list. */
function firstBeyond(numbers: readonly number[], limit: number): number {
  let low = 0;
  let high = numbers.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (numbers[middle]! <= limit) low = middle + 1;
    else high = middle;
  }
  return low;
}
