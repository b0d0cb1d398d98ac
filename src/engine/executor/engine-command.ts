import type { Arguments } from "../../protocol/arguments.ts";
import type { State } from "../state/state.ts";
import type { HeldCommand } from "../state/waiters/held-replies.ts";
import type { Shares } from "../state/waiters/waiter-state.ts";
import type { Allocation } from "../storage/memory/demand.ts";
import type { introducedIn } from "../version.ts";
import type { Execution, Handler } from "./execution.ts";

/**
 * The registration of an engine command: its handler, and what must be known before and after it runs. The required fields have no
 * defaults, since a wrong one would go unnoticed until an upgrade stalls, memory is full or a subscriber misses an event.
 */
export type EngineCommand = Registration & (Blocking | { readonly [Field in keyof Blocking]?: never });

interface Registration {
  readonly run: Handler;
  /**
   * The engine version that all members must support before the command may enter the log, because a member
   * halts on an unknown command. Reads need one too, since transactions contain them. Use the unreleased version
   * for a new command.
   */
  readonly since: 1 | (typeof introducedIn)[keyof typeof introducedIn];
  /**
   * Recognizes arguments that need a later engine version than the command, such as a new option. The handler
   * must also reject them under earlier versions, because scripts and old log entries may contain them.
   */
  readonly newArguments?: NewArguments | readonly NewArguments[];
  readonly allocates: Allocation;
  /** The keyspace event for the keys that the command sets, or "none" if it changes no key. */
  readonly event: KeyspaceEvent | "none";
  /** The keyspace event for the keys that the command removes. Defaults to "del". */
  readonly removalEvent?: KeyspaceEvent;
  /**
   * Lets the replication layer predict that a read will run in time slices. True means that it may visit all
   * keys. A function returns the number of elements that it visits, given the size of the collection at each
   * of its keys.
   */
  readonly isLong?: true | ((counts: readonly number[], args: Arguments) => number);
  /**
   * Whether the command is a transaction by itself (a script). It is rolled back if it exceeds the work
   * limit.
   */
  readonly isTransaction?: true;
  /**
   * Whether the command reads key ranges, and so runs in time slices until the ordered key index is built.
   * See `withOrderedIndex`.
   */
  readonly needsOrder?: true;
  /** Like `isLong`, for a read whose size depends on a request in its arguments. */
  readonly isLongRequest?: (state: State, args: Arguments, db: number) => boolean;
}

/**
 * The result of retrying a blocked command: true if it has replied, and false if it found no data. XREADGROUP returns the
 * cluster time at which it can claim a pending entry, or Infinity, in place of false.
 */
export type Attempt = boolean | number;

/** Additional registration fields that a blocking command requires. */
export interface Blocking {
  /**
   * Executes the blocked command for the key at argument index `key`. It changes and replies nothing if that
   * key has no data for it. With `shares`, takes at most the elements of that offer.
   */
  readonly serve: (x: Execution, key: number, shares?: Shares) => Attempt;
  /**
   * Returns how many elements the command would consume from a key if `reserved` of them went to others first.
   * Changes nothing.
   */
  readonly share: (x: Execution, key: number, reserved: number) => number;
  /** Returns the state before `serve` that `undo` cannot derive from the reply. */
  readonly checkpoint?: (x: Execution, keys: readonly number[]) => Buffer;
  /** Reverts `serve` for a client that was not confirmed. Returns false, and changes nothing, if there is nothing to revert. */
  readonly undo: (x: Execution, held: HeldCommand) => boolean;
  /**
   * Where the elements belong if the client disconnects while its reply is in flight. Use "nothing" if no data is lost, as
   * with BLMOVE.
   */
  readonly returnsTo: ((args: Arguments) => ReturnTarget) | "nothing";
}

/** An end of a list, or a sorted set. */
export type ReturnTarget = "left" | "right" | "scores";

/**
 * A keyspace event and its `notify-keyspace-events` class. Events of class "silent" are delivered only to
 * watches.
 */
export type KeyspaceEvent = readonly [eventClass: EventClass, name: string];
export type EventClass =
  | "generic"
  | "string"
  | "list"
  | "set"
  | "hash"
  | "zset"
  | "stream"
  | "module"
  | "expired"
  | "evicted"
  | "silent";

/** Registrations by the full name of the command. */
export type EngineCommands = Readonly<Record<string, EngineCommand>>;

/** Arguments of a command that need the engine version `since`. */
export interface NewArguments {
  readonly since: Registration["since"];
  readonly areIn: (args: Arguments) => boolean;
  /** What an error calls them, if the client has not sent the command itself. */
  readonly what?: string;
}
