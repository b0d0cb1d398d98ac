import type { KeyChange } from "../engine/state/history/change-reader.ts";
import type { KeyRange, WatchEnd, Watches } from "./contract.ts";

/**
 * The result of a blocked lock attempt. Retry it when one of `keys` (those of the clients that block it)
 * leaves the lock's queue after `revision`.
 */
export class Blocked {
  readonly keys: readonly Buffer[];
  readonly revision: number;

  constructor(keys: readonly Buffer[], revision: number) {
    this.keys = keys;
    this.revision = revision;
  }
}

/** Why a wait ended early: its signal was aborted, or this member cannot watch the keys. */
export type Interruption = { readonly reason: "aborted" } | Exclude<WatchEnd, { reason: "compacted" }>;

export interface LockQueue<Result> {
  readonly db: number;
  /** Reads the client's position in the queue, and returns the final result or the keys to wait for. */
  attempt(): Promise<Result | Blocked>;
  /** Whether this change removes its key from the lock's queue. */
  hasLeft(change: KeyChange): boolean;
}

/**
 * Waits for a lock by repeating `attempt` whenever a blocking key leaves the queue. Used by LOCK ACQUIRE and
 * by etcd locks and elections. Each watch starts right after the attempt's revision, so no release is missed.
 * If `signal` is aborted during a successful attempt, the result is still returned.
 */
export async function waitForLock<Result>(
  watches: Watches,
  { db, attempt, hasLeft }: LockQueue<Result>,
  signal: AbortSignal,
): Promise<{ readonly reason: "done"; readonly result: Result } | Interruption> {
  while (!signal.aborted) {
    const result = await attempt();
    if (!(result instanceof Blocked)) return { reason: "done", result };
    const ranges = result.keys.map((key) => rangeOfKey(db, key));
    const end = await nextChange(watches, ranges, result.revision + 1, hasLeft, signal);
    if (end.reason !== "changed" && end.reason !== "compacted") return end;
  }
  return aborted;
}

type Outcome = { readonly reason: "changed"; readonly change: KeyChange } | WatchEnd | Interruption;

/**
 * Resolves with the first change that satisfies `isWanted` in any of the ranges, starting at `fromRevision`,
 * or with the reason why the wait ended.
 */
export async function nextChange(
  watches: Watches,
  ranges: readonly KeyRange[],
  fromRevision: number,
  isWanted: (change: KeyChange) => boolean,
  signal: AbortSignal,
): Promise<Outcome> {
  if (signal.aborted) return aborted;
  const { promise: outcome, resolve: settle } = Promise.withResolvers<Outcome>();
  const abort = (): void => settle(aborted);
  signal.addEventListener("abort", abort);
  const open = ranges.map((range) =>
    watches.watch(range, fromRevision, {
      begun() {},
      changed({ changes }) {
        const change = changes.find(isWanted);
        if (change !== undefined) settle({ reason: "changed", change });
        return true;
      },
      ended: settle,
    }),
  );
  try {
    return await outcome;
  } finally {
    signal.removeEventListener("abort", abort);
    for (const watch of open) watch.close();
  }
}

export function rangeOfKey(db: number, key: Buffer): KeyRange {
  const to = Buffer.alloc(key.length + 1);
  to.set(key);
  return { db, from: to.subarray(0, key.length), to };
}

const aborted = { reason: "aborted" } as const;
