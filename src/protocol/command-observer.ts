import type { Arguments } from "./arguments.ts";
import type { Command } from "./commands/definition.ts";

/**
 * Runs one time slice of a command that takes several event loop iterations. Returns true once the reply is
 * written, or once the command is abandoned because its client has disconnected (`isDisconnected`).
 */
export type Slice = (isDisconnected?: boolean) => boolean;

/** The engine version that a command or one of its options needs. `what` names it in an error. */
export interface Requirement {
  readonly since: number;
  readonly what: string;
}

/** The part of a result that a client has not read yet. */
export interface Cursor {
  /** The estimated memory of the rows. */
  readonly bytes: number;
  /** The time after which it is deleted. */
  readonly idleMs: number;
}

/** The cursors of one user at one member. */
export interface UserCursors {
  /** Stores a cursor under a new ID, and returns that. Throws KvorumError if the member has no room for it. */
  add(cursor: Cursor): number;
  find(id: number): Cursor | undefined;
  /** Returns false if the cursor does not exist. */
  delete(id: number): boolean;
}

/**
 * Receives the engine's events for the commands of one caller. The engine finds it in `ReplyWriter.observer`. Only
 * the member that replies has the caller's observer, so it must not affect replicated state.
 *
 * Each `onStart` is followed by one of `onEnd`, `onCancel` and `wrapSlices`. A command such as SESSION ID encloses the
 * events of the command that it wraps. All methods do nothing by default.
 */
export class CommandObserver {
  onStart(_command: Command, _args: Arguments, _db: number): void {}

  /** The command's reply has been written, unless it has blocked. */
  onEnd(_command: Command, _args: Arguments): void {}

  /** The reply is discarded, and the read will be executed again. */
  onCancel(): void {}

  /** The command continues in time slices. Returns the function to call for each of them. */
  wrapSlices(_command: Command, _args: Arguments, slice: Slice): Slice {
    return slice;
  }

  /** Precedes `onEnd` if the command has blocked. `copy` is a lasting copy of its arguments, if the engine has made one. */
  onBlock(_copy: Arguments | undefined): void {}

  /**
   * Checks the permissions for a read whose keys depend on the state, when it is executed. Returns the NOPERM error, or "".
   * A logged command must not call this, because only one member has the observer.
   */
  refusalOfRead(_command: Command, _args: Arguments): string {
    return "";
  }

  /** Returns the cursors of the caller's user, if it has one. */
  cursors(): UserCursors | undefined {
    return undefined;
  }

  /** A script has executed a command. `error` is the command's reply if it failed. */
  onScriptCommand(_command: Command, _args: Arguments, _db: number, _error: string | undefined): void {}

  /** The command that a script has executed has found this many keys, and missed that many. */
  onScriptReads(_db: number, _hits: number, _misses: number): void {}

  /** A script's command was rejected. `command` is undefined if it is unknown. */
  onScriptRejection(_command: Command | undefined, _error: string): void {}

  /** Returns the text to append to the error of a script whose command has this unmet requirement. */
  explain(_requirement: Requirement): string {
    return "";
  }

  /** Precedes the events of a transaction's commands. */
  onTransactionStart(): void {}

  /** The transaction was rolled back, and the replies of its commands were discarded. */
  onRollback(): void {}

  /** The transaction's reply has been written, also after a rollback. */
  onTransactionEnd(_item: Arguments): void {}

  /** A script or transaction was aborted for exceeding its budget. */
  onBudgetExceeded(): void {}
}
