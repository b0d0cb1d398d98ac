import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import type { Elements } from "../../structures/collections/elements.ts";
import type { Execution, Handler } from "../execution.ts";
import type { Budget, Steps } from "./budget.ts";

/**
 * How a command that runs in time slices is isolated from concurrent commands:
 *
 *     snapshot  a read that sees the trees as of its start. Writes copy the nodes that it may still need
 *     retry     a read that restarts, with longer slices, if one of its keys changes or tree nodes move
 *     none      a read that sees changes made between its slices, such as KEYS
 *     write     one transaction. Only reads run between its slices, and they see the old values
 *
 * A write command always gets the isolation "write", so SUNION and SUNIONSTORE can share one job.
 */
type Isolation = "snapshot" | "retry" | "none" | "write";

/** A List, MemberSet, Hash or SortedSet. */
export interface Collection {
  readonly elements: Elements;
}

/** The part of a command whose work grows with the stored data. A handler validates its arguments and passes this to `runJob`. */
export type Job<Opened extends Collection | undefined = undefined> = PlainJob<Opened> | RetryJob<Opened>;

interface BaseJob<Opened> {
  readonly isolation: Isolation;
  /**
   * Maximum number of elements that the job visits. Infinity if unknown, or known to be too many for one
   * slice.
   */
  readonly elements: number;
  /** Total bytes of the visited elements. Not needed with `collection`, which the runner measures. */
  readonly bytes?: number;
  /** Number of member lookups that the job performs. Only engine versions before 8 limit them. */
  readonly lookups?: number;
  /** Estimated steps of the job. The runner rejects it without starting if they exceed the work limit. */
  readonly work?: number;
  /**
   * The open collection that the job reads or modifies. When run in slices, `steps` receives its own cursor
   * on it. A write then modifies copies of the nodes, which replace the originals in the last slice.
   */
  readonly collection?: Opened;
  /**
   * Rank of the first visited element, if the job visits a contiguous range of `collection`. Without it, the
   * runner estimates the bytes from the average element size.
   */
  readonly from?: number;
  /** The keyspace event of the job's changes, if it is not the one that the command is registered with. */
  readonly event?: string;
  /**
   * Whether to buffer the reply until the last slice, so that an error can still replace it. Implied by
   * `collection`.
   */
  readonly buffersReply?: boolean;
  /** Writes the header of a buffered reply, for headers that are known only when the job ends. */
  writeHeader?(out: ReplyWriter): void;
  /**
   * Returns the generator that does the work and writes the reply. Called before any other command executes.
   * Other commands may execute at each yield, so the generator must use only its parameters and its own
   * objects, never those shared between handlers.
   */
  steps(x: Execution, budget: Budget, collection: Opened): Steps;
}

interface PlainJob<Opened> extends BaseJob<Opened> {
  readonly isolation: Exclude<Isolation, "retry">;
}

/** A job that copies what it needs out of several keys, and then computes its result from the copy. */
export interface RetryJob<Opened = undefined> extends BaseJob<Opened> {
  readonly isolation: "retry";
  /** Argument indexes [firstKey, endKey) of the keys that the job reads. */
  readonly firstKey: number;
  readonly endKey: number;
  /** Whether the job is still copying its input. Once false, changes to its keys no longer restart it. */
  readonly isReading: boolean;
  /** Estimated memory that the job needs for the input that it has copied so far. */
  readonly workingBytes: number;
  /** The command's handler, which is called again to restart the job. */
  readonly handler: Handler;
  /** Opens the keys again, since their records may have moved between two slices. */
  reopen(x: Execution): void;
}
