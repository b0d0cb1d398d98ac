import type { RequestArgument } from "../../protocol/request-encoder.ts";

/** The consistency of reads and writes. Omitted options default to the server's configuration. */
export interface ConsistencyOptions {
  /**
   * What a read sees. "linearizable": every write that was acknowledged before the read began. "quorum": the same, without asking
   * the leader. "stale": what one node has, which is at least everything that this client has written.
   */
  readonly consistency?: "linearizable" | "quorum" | "stale";
  /** The number of voters that a "quorum" read consults: from a majority (the default) to all of them. */
  readonly r?: number;
  /** The maximum staleness of a "stale" read, in milliseconds. */
  readonly maxLag?: number;
  /**
   * The number of voters that must store a write before it is acknowledged: from a majority (the default) to
   * all of them.
   */
  readonly w?: number;
}

/**
 * The consistency of a connection. It is set once with the CONSISTENCY command when the connection opens, so
 * a rejected setting fails before any operation is sent.
 */
export interface Consistency {
  readonly key: string;
  readonly isStale: boolean;
  readonly setup: readonly (readonly RequestArgument[])[];
}

export const asConfigured: Consistency = { key: "", isStale: false, setup: [] };

/**
 * Reads use their own connection. Replies arrive in order, so a read queued after a write would wait for that
 * write to reach disk.
 */
const readsAsConfigured: Consistency = { key: "reads", isStale: false, setup: [] };

/** The consistency of reads with these options. */
export function readConsistency({ consistency, r, maxLag }: ConsistencyOptions): Consistency {
  if (consistency === undefined) return readsAsConfigured;
  const words: RequestArgument[] = ["CONSISTENCY", "READ", consistency];
  if (consistency === "quorum" && r !== undefined) words.push("R", r);
  if (consistency === "stale" && maxLag !== undefined) words.push("MAXLAG", roundedDown(maxLag));
  return { key: words.slice(2).join(" "), isStale: consistency === "stale", setup: [words] };
}

export const linearizable: Consistency = readConsistency({ consistency: "linearizable" });

/** The consistency of writes with these options. */
export function writeConsistency({ w }: ConsistencyOptions): Consistency {
  return w === undefined
    ? asConfigured
    : { key: `w ${w}`, isStale: false, setup: [["CONSISTENCY", "WRITE", w]] };
}

/** Rounds down to a power of two. Each different `maxLag` needs its own connection, and a stricter one is allowed. */
function roundedDown(ms: number): number {
  return 2 ** Math.floor(Math.log2(Math.max(1, ms)));
}
