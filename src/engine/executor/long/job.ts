import type { ReplyWriter } from "../../../protocol/reply-writer.ts";
import type { Elements } from "../../structures/collections/elements.ts";
import type { Execution, Handler } from "../execution.ts";
import type { Budget, Steps } from "./budget.ts";

/**
 * What a command that runs in slices sees of other commands, and what they see of it.
 *
 *     snapshot  a read of trees as they were when it began. Writes copy the nodes that it may still need
 *     retry     a read that starts over, with longer slices, if one of its keys changes
 *     none      a read that sees the changes between its slices: KEYS
 *     write     one transaction. Only reads run between its slices, and they see the keys as they were before
 *
 * A write command always has the isolation "write", so SUNION and SUNIONSTORE can share one job.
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
  /** How many elements the job visits at most. Infinity if that is unknown or known to be too many for one slice. */
  readonly elements: number;
  /** The total size of these elements. With `collection`, the runner measures it. */
  readonly bytes?: number;
  /** How many members the job looks up. The runner refuses more than limits.setMembersMax. */
  readonly lookups?: number;
  /**
   * The open collection that the job reads or changes. In slices, `steps` gets a cursor of its own on it: a write then changes
   * copies of the nodes, which replace the originals in the last slice.
   */
  readonly collection?: Opened;
  /** The rank of the first element of `collection`, if the job visits consecutive ones. Otherwise their average size is used. */
  readonly from?: number;
  /** The keyspace event of the job's changes, if it is not the one that the command is registered with. */
  readonly event?: string;
  /** When the job runs at once, it is refused with `error` as soon as the command has taken more than `steps`. */
  readonly atOnceMax?: { readonly steps: number; readonly error: string } | undefined;
  /**
   * Whether an error may replace a reply that is partly written. The client then gets the reply with the last slice. Always so
   * with `collection`.
   */
  readonly buffersReply?: boolean;
  /** Writes what precedes a buffered reply and is only known at its end. */
  writeHeader?(out: ReplyWriter): void;
  /**
   * Returns the generator that does the work and writes the reply. It is called before any other command executes. Other commands
   * may execute at each yield, so the generator uses only the parameters and objects of its own, never those that handlers share.
   */
  steps(x: Execution, budget: Budget, collection: Opened): Steps;
}

interface PlainJob<Opened> extends BaseJob<Opened> {
  readonly isolation: Exclude<Isolation, "retry">;
}

/** A job that copies what it needs out of several keys, and then computes its result from the copy. */
export interface RetryJob<Opened = undefined> extends BaseJob<Opened> {
  readonly isolation: "retry";
  /** The arguments [firstKey, endKey) name the keys that the job reads. */
  readonly firstKey: number;
  readonly endKey: number;
  /** The job sets this to false once it has copied all it needs. Changes of its keys no longer restart it then. */
  readonly isReading: boolean;
  /** Starts the command over. */
  readonly handler: Handler;
  /** Opens the keys again, since their records may have moved between two slices. */
  reopen(x: Execution): void;
}
