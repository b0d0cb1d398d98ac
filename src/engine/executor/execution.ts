import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import type { ReplyWriter } from "../../protocol/reply-writer.ts";
import type { ChangeNames } from "../state/changes.ts";
import type { State } from "../state/state.ts";
import type { Waiter } from "../state/waiters/waiter.ts";
import type { Served } from "../state/waiters/waiter-state.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import type { Branch } from "./branch.ts";
import type { EngineCommand } from "./engine-command.ts";
import type { Versions } from "./requirement.ts";

/**
 * The context of a handler while it executes one command. The object is reused, so handlers must not retain
 * it.
 *
 * A handler validates everything first, then changes keys, then writes exactly one reply. Replies and changes
 * depend only on the arguments, the keys and `now`, never on a record's memory address, so that all members
 * behave the same. (Only RANDOMKEY outside a transaction may reply differently on another member.)
 */
export interface Execution {
  readonly state: State;
  readonly executor: NestedExecutor;
  readonly command: Command;
  readonly args: Arguments;
  readonly out: ReplyWriter;
  /** The selected database. */
  readonly keyspace: Keyspace;
  readonly db: number;
  /**
   * Cluster time, as Unix time in ms: the timestamp of the log entry, or for a read, an estimate of the
   * timestamp that an entry would get now.
   */
  readonly now: number;
  /** Temporary buffer for reply items whose count must be written before them. Clear it before use. */
  readonly scratch: ReplyWriter;
  /**
   * Whether the command may run in time slices, with other commands in between. False inside a transaction
   * and once a script has started.
   */
  maySlice: boolean;
  /**
   * Counter that seeds the next random draw; a handler increments it for each draw. Inside a transaction it
   * is initialized from the revision, so that all members draw the same values.
   */
  draws: number;
  /**
   * Steps (deterministic units of CPU cost, see costs.ts) that the handler has counted for this command, such
   * as for copying values or iterating over keys. The executor counts the bytes and keys of the request
   * separately.
   */
  work: number;
  /**
   * Additional steps of CPU cost, which engine versions before 8 ignore. They count towards the time limit of a
   * transaction or script when the command ends, but not towards the memory that it holds (`heldWork`).
   */
  extraWork: number;
  /**
   * Maximum steps that the command may use in a transaction or as a read. Scripts and key scans stop beyond
   * it.
   */
  readonly workLeft: number;
  /** Set by a handler that modified the state, so that the command is assigned a new revision. */
  changed: boolean;
  /**
   * Set by a long command that writes its reply later. The replication layer calls this function until it
   * returns true. Between calls, any command may run during a long read, but only reads during a long write.
   */
  slice: Slice | undefined;
}

/** The part of the Executor that a handler may use. */
export interface NestedExecutor {
  /** The steps of scripts, aborted transactions and `isCostly` commands since the caller reset this field. */
  costlySteps: number;
  readonly table: {
    readonly commandsById: readonly ((Versions & { readonly allocates: unknown }) | undefined)[];
  };
  /** Tracks which IF/ELSE branch of the running transaction is executed. */
  readonly branch: Branch;
  /** Whether `command` is an engine command that the cluster's engine version supports. */
  has(command: Command): boolean;
  /**
   * Whether the current engine version defines the command. Unlike `has`, this includes commands that are
   * handled outside the engine.
   */
  isDefined(command: Command): boolean;
  /**
   * Executes the write or transaction that the running command, such as SESSION ID, wraps. Only the inner
   * command is assigned a revision. Its reply goes to `out`, immediately or when the returned slice function
   * finishes.
   */
  executeWithin(command: Command, args: Arguments, out: ReplyWriter): Slice | undefined;
  /**
   * Executes a command as part of the running script, or of KVORUM AS (which runs a script as a given user),
   * with a budget of `steps`. Returns the steps used.
   */
  executeInside(command: Command, args: Arguments, db: number, out: ReplyWriter, steps?: number): number;
  /**
   * Returns the slice function of a long write. All calls of `step` form one transaction, which commits when
   * `step` returns true.
   */
  sliceOfWrite(x: Execution, step: () => boolean): Slice;
  /** Calls `Blocking.undo` for a waiter with a held reply. Its changes get their own revision. */
  undo(waiter: Waiter<Served>): boolean;
  /** Gives the running command other arguments and another database. It must restore its own before it ends. */
  redirect(args: Arguments, db: number): void;
}

/** The commands that an Executor runs, in arrays indexed by command id. */
export interface CommandTable {
  readonly commandsById: readonly (EngineCommand | undefined)[];
  readonly handlersById: readonly (Handler | undefined)[];
  readonly isTransactionById: readonly boolean[];
  readonly changeNamesById: readonly ChangeNames[];
}

/**
 * Runs one slice of a long command and returns true once the reply is written. `isGone` means that the reply
 * is no longer needed, so a read ends immediately.
 */
export type Slice = (isGone?: boolean) => boolean;
export type Handler = (x: Execution) => void;
