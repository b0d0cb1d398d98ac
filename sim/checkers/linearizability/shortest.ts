import type { KeyStep } from "../register.ts";
import { type SearchOptions, type Stuck, search } from "./search.ts";

/** The shortest prefix of a history that is not linearizable. */
export interface Shortest {
  readonly steps: readonly KeyStep[];
  readonly stuck: Stuck;
}

/**
 * Truncates a non-linearizable history at the earliest step end at which it fails. Steps in flight at that
 * time become unknown, and later steps are dropped. Every prefix of a linearizable history is linearizable,
 * so a binary search finds the position, starting near where the original search got stuck.
 */
export function shortestWrong(steps: readonly KeyStep[], whole: Stuck, options: SearchOptions): Shortest {
  const ends = [...new Set(steps.filter(isKnown).map(({ operation }) => operation.end))].sort(
    (a, b) => a - b,
  );
  let result: Shortest = { steps, stuck: whole };
  const isWrongAt = (place: number): boolean => {
    const cut = cutAt(steps, ends[place]!);
    const verdict = search(cut, options);
    if (verdict.type === "wrong") result = { steps: cut, stuck: verdict.stuck };
    return verdict.type === "wrong";
  };
  firstThat(isWrongAt, ends.length, ends.indexOf(firstEnd(whole)));
  return result;
}

/**
 * Searches for the first index that satisfies `holds`, starting at `guess`. `holds` must be monotonic and
 * true for the last index.
 */
function firstThat(holds: (place: number) => boolean, count: number, guess: number): void {
  let [low, high] = [0, count - 1];
  for (let step = 1, place = guess; place >= low && place < high; step *= 2) {
    if (!holds(place)) {
      low = place + 1;
      break;
    }
    high = place;
    place -= step;
  }
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (holds(middle)) high = middle;
    else low = middle + 1;
  }
}

/** Returns the earliest end of the steps that could come next. The history cannot be linearized beyond it. */
function firstEnd({ next }: Stuck): number {
  return Math.min(...next.map(({ operation }) => operation.end));
}

function isKnown({ operation }: KeyStep): boolean {
  return operation.outcome === "known";
}

function cutAt(steps: readonly KeyStep[], end: number): KeyStep[] {
  return steps.flatMap((step) => {
    const { operation } = step;
    if (operation.start > end) return [];
    return isKnown(step) && operation.end > end ? asUnknown(step) : [step];
  });
}

/** Converts a step in flight to an unknown outcome. A read is dropped, since it carries no information. */
function asUnknown({ operation, parts }: KeyStep): KeyStep[] {
  if (parts.every(({ action }) => action.type === "get")) return [];
  const unknown = { ...operation, outcome: "unknown", reply: null } as const;
  return [{ operation: unknown, parts: parts.map(({ action }) => ({ action, reply: undefined })) }];
}
