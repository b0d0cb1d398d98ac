import type { RequestArgument } from "../../protocol/request-encoder.ts";

/** The consistency of reads and writes. Omitted options default to the server's configuration. */
export interface ConsistencyOptions {
  /**
   * The read consistency level:
   * - "linearizable": sees every write that was acknowledged before the read began.
   * - "lease": the same guarantee without a round trip between members, as long as no member's clock stops.
   * - "quorum": the same guarantee, but without asking the leader.
   * - "stale": sees one node's local data, which includes at least all of this client's writes.
   */
  readonly consistency?: "linearizable" | "lease" | "quorum" | "stale";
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
 * The default consistency for reads. Its distinct `key` gives reads their own connection: replies arrive in
 * order, so a read queued after a write would wait for that write to reach disk.
 */
const readsAsConfigured: Consistency = { key: "reads", isStale: false, setup: [] };

/** A separate connection for the client's internal queries, so that they do not queue behind user operations. */
export const internalQueries: Consistency = { key: "questions", isStale: false, setup: [] };

/** Returns the connection settings for reads with these options. */
export function readConsistency({ consistency, r, maxLag }: ConsistencyOptions): Consistency {
  if (consistency === undefined) return readsAsConfigured;
  const words: RequestArgument[] = ["CONSISTENCY", "READ", consistency];
  if (consistency === "quorum" && r !== undefined) words.push("R", r);
  if (consistency === "stale" && maxLag !== undefined) words.push("MAXLAG", roundedDown(maxLag));
  return { key: words.slice(2).join(" "), isStale: consistency === "stale", setup: [words] };
}

export const linearizable: Consistency = readConsistency({ consistency: "linearizable" });

/** Returns the connection settings for writes with these options. */
export function writeConsistency({ w }: ConsistencyOptions): Consistency {
  return w === undefined
    ? asConfigured
    : { key: `w ${w}`, isStale: false, setup: [["CONSISTENCY", "WRITE", w]] };
}

/**
 * Rounds `maxLag` down to a power of two, because each distinct value needs its own connection. A stricter
 * limit is always safe.
 */
function roundedDown(ms: number): number {
  return 2 ** Math.floor(Math.log2(Math.max(1, ms)));
}
