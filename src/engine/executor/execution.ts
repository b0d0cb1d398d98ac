import type { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import type { ReplyWriter } from "../../protocol/reply-writer.ts";
import type { ChangeNames } from "../state/changes.ts";
import type { State } from "../state/state.ts";
import type { Keyspace } from "../storage/keys/keyspace.ts";
import type { Branch } from "./branch.ts";
import type { EngineCommand } from "./engine-command.ts";

/**
 * What a handler sees while it carries out one command. The engine reuses the object, so a handler keeps nothing of it.
 *
 * A handler checks everything first, then changes keys, then writes exactly one reply. Replies and changes depend on the
 * arguments, the keys and `now` alone, never on where a record lies in memory, so that all members do the same. (Only
 * RANDOMKEY outside a transaction may answer differently on another member.)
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
  /** Cluster time of the entry, or of the read, in ms since 1970. */
  readonly now: number;
  /** Collects items whose number must stand before them in the reply. A handler empties it before use. */
  readonly scratch: ReplyWriter;
  /** Whether the command may answer in slices: false inside a transaction, and from the start of a script on. */
  maySlice: boolean;
  /**
   * Number of random draws so far, from which the next one is made; the handler that draws adds one. Inside a transaction
   * the count starts from the revision, so that every member draws the same.
   */
  draws: number;
  /**
   * Steps of work that the handler has counted for this command (costs.ts). A handler that copies values or walks over
   * keys adds their steps. The bytes and keys of the request are counted by the engine.
   */
  work: number;
  /** Steps of work that the command may take, in a transaction or as a read. Scripts and walks stop beyond it. */
  readonly workLeft: number;
  /** Set by a handler that changed something: then the command takes a revision. */
  changed: boolean;
  /**
   * Set by a long command that writes its reply later. The replica calls the slice until it returns true, and lets others have
   * a turn in between: any command beside a long read, and only reads beside a long write.
   */
  slice: Slice | undefined;
}

/** The part of the Executor that a handler may use. */
export interface NestedExecutor {
  /** What IF has decided in the running transaction. */
  readonly branch: Branch;
  /** Whether this is an engine command that all members know. */
  has(command: Command): boolean;
  /**
   * Executes the write or transaction that the running command wraps, such as SESSION ID. Only the inner command takes a
   * revision. Its reply goes to `out`, at once or with the last of the returned slices.
   */
  executeWithin(command: Command, args: Arguments, out: ReplyWriter): Slice | undefined;
  /** Executes a command as a part of the running one: a script, or KVORUM AS. Returns how many of `steps` it took. */
  executeInside(command: Command, args: Arguments, db: number, out: ReplyWriter, steps?: number): number;
  /** Returns the slice of a long write. All calls of `step` together are one transaction, which commits when it returns true. */
  sliceOfWrite(x: Execution, step: () => boolean): Slice;
}

/** The commands that an Executor runs, in arrays indexed by command id. */
export interface CommandTable {
  readonly commandsById: readonly (EngineCommand | undefined)[];
  readonly handlersById: readonly (Handler | undefined)[];
  readonly isTransactionById: readonly boolean[];
  readonly changeNamesById: readonly ChangeNames[];
}

/** Does one slice of a long command. Returns true when the reply is written. With `isGone` nobody takes it: a read ends at once. */
export type Slice = (isGone?: boolean) => boolean;
export type Handler = (x: Execution) => void;
