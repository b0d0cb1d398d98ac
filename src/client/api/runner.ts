import type { ConsistencyOptions } from "../options/consistency.ts";
import type { Command } from "./commands.ts";

/** Options accepted by every operation. Omitted options default to the client's. */
export interface OperationOptions extends ConsistencyOptions {
  /** The timeout in milliseconds for the operation including its retries, or 0 for none. */
  readonly timeout?: number;
  /**
   * Aborts the operation, which then rejects with ABORTED. A write that was already sent may still be
   * applied.
   */
  readonly signal?: AbortSignal;
}

export interface As {
  /** Defaults to "text". Use "bytes" for values that are not valid UTF-8, which decoding would corrupt. */
  readonly as?: "text" | "bytes";
}

export interface ReadOptions extends OperationOptions, As {}

export interface ScanOptions extends ReadOptions {
  /** A glob pattern, which supports `*`, `?`, `[a-z]` and `\` escapes. Defaults to all keys. */
  readonly match?: string;
  /** Roughly how many keys the server examines per call. Defaults to 100. */
  readonly count?: number;
  /** @deprecated Use `match` instead. */
  readonly MATCH?: string;
  /** @deprecated Use `count` instead. */
  readonly COUNT?: number;
}

export interface AcquireOptions {
  /**
   * The "HOST:PORT" of the node to connect to, as seen from this client. Defaults to the leader, or any node
   * while no leader can be reached. If a node is given, `acquire` rejects immediately with UNREACHABLE if a recent
   * attempt to reach it failed.
   */
  readonly node?: string;
  /**
   * The timeout in milliseconds for getting the connection. With the default of 0, only `connectTimeout` and
   * `pool.acquireTimeout` apply.
   */
  readonly timeout?: number;
  /** Aborts the wait for the connection. It does not abort calls on the connection. */
  readonly signal?: AbortSignal;
}

/** Executes the commands of a `Keyspace` or a `Transaction`. */
export interface Runner {
  /** Set if commands are only queued. Nobody awaits them, so an invalid argument must throw instead of rejecting. */
  readonly isQueuing?: true;
  run<T>(command: Command<T>, options: OperationOptions | undefined): Promise<T>;
  runAll(list: readonly Command<unknown>[], options: OperationOptions | undefined): Promise<unknown[]>;
}
