import type { PairRun, Pairs } from "./pairs.ts";
import type { StoreName } from "./peers/bare/store.ts";
import type { Server } from "./peers/server.ts";
import type { Storage } from "./peers/storage.ts";
import type { Findings } from "./results.ts";

/**
 * One benchmark, called a row: a workload that kvorum and a peer run alternately. To add one, export it from
 * a file in rows/ and list it in rows/index.ts.
 */
export interface Row {
  readonly name: string;
  /** The workload, in one sentence. */
  readonly work: string;
  /** A description of the system that kvorum is compared with. */
  readonly peer: string;
  /** Whether the row runs a second time, with Valkey in the place of Redis. */
  readonly includesValkey?: boolean;
  /** Whether the row needs disk space. */
  readonly writesData?: boolean;
  /** Whether the row starts a cluster, which --ours and --against cannot replace. */
  readonly isCluster?: boolean;
  /** Whether the row can measure bare Node.js servers instead of kvorum. */
  readonly supportsBare?: boolean;
  /** Whether --baseline can replace the peer. Defaults to true for a single node, and false for a cluster. */
  readonly supportsBaseline?: boolean;
  run(bench: Bench): Promise<Findings>;
}

/** Starts a server that persists to `storage`, or an in-memory server if `storage` is omitted. */
export type Start = (storage?: Storage) => Promise<Server>;

/** The properties of a load that affect its warm-up. */
export interface LoadTraits {
  /** Whether it has few operations per second, and so warms up Node.js slowly. */
  readonly isSlow?: boolean;
  /** Whether each run adds data, so that both sides must have the same number of runs. */
  readonly addsData?: boolean;
}

/** The context that a row runs in. */
export interface Bench {
  /** Whether this is a smoke test, with fewer pairs and smaller sizes. */
  readonly isQuick: boolean;
  readonly pairs: number;
  /** The peer's name for remarks and chart legends. */
  readonly peerName: string;
  /**
   * Whether both sides can write to disk. False if the command of --ours or --against has no DATA
   * placeholder.
   */
  readonly canStore: boolean;
  /** Set if bare Node.js servers with this store are measured instead of kvorum. */
  readonly bare: StoreName | undefined;
  /** The executable of the checkout that replaces the peer, if any. */
  readonly baseline: string | undefined;
  readonly startKvorum: Start;
  readonly startPeer: Start;
  /** Creates a folder on disk that is removed when the row ends. */
  dataFolder(): string;
  /** Alternates our runs with the peer's: A B B A … */
  inPairs<T>(what: string, ours: PairRun<T>, peer: PairRun<T> | undefined, count?: number): Promise<Pairs<T>>;
  /**
   * Warms up each side until its CPU time per operation has stopped falling, and then alternates their runs. It runs
   * nothing, and returns no pairs, for a workload that is not wanted.
   */
  inWarmPairs<T extends { readonly cpuMicrosPerOp: number }>(
    label: string,
    ours: () => Promise<T>,
    peer: (() => Promise<T>) | undefined,
    traits?: LoadTraits,
  ): Promise<Pairs<T>>;
  /** Whether this run must measure any metric whose name starts with the words of `label`. */
  wants(label: string): boolean;
  /** Prints a progress message. */
  note(text: string): void;
  /** Records a command for the report. */
  started(command: string): void;
}
