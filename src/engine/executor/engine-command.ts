import type { Arguments } from "../../protocol/arguments.ts";
import type { Allocation } from "../storage/memory/demand.ts";
import type { broughtBy } from "../version.ts";
import type { Execution, Handler } from "./execution.ts";

/**
 * The registration of an engine command: its handler, and what must be known before and after it runs. The required fields have no
 * defaults, since a wrong one would go unnoticed until an upgrade stalls, memory is full or a subscriber misses an event.
 */
export type EngineCommand = Registration & (Blocking | { readonly serve?: never; readonly giveBack?: never });

interface Registration {
  readonly run: Handler;
  /**
   * The engine version (version.ts) that all members need before the command may enter the log, because a member stops at a
   * command that it does not know. Reads have one too, since transactions contain them. A new command takes the unreleased version.
   */
  readonly since: 1 | (typeof broughtBy)[keyof typeof broughtBy];
  readonly allocates: Allocation;
  /** The keyspace event for the keys that the command sets, or "none" if it changes no key. */
  readonly event: KeyspaceEvent | "none";
  /** The keyspace event for the keys that the command removes. Defaults to "del". */
  readonly removalEvent?: KeyspaceEvent;
  /**
   * Tells a replica in advance that a read may run in slices. A function returns how many elements the command visits, given the
   * size of the collection at each of its keys.
   */
  readonly isLong?: true | ((counts: readonly number[], args: Arguments) => number);
  /** The command is a transaction by itself: a script. If it takes too much work, all its changes are undone. */
  readonly isTransaction?: true;
  /** The command reads ranges of keys, and runs in slices until the ordered index is complete. See `inOrder`. */
  readonly needsOrder?: true;
}

/** What a command that can block must also state. */
export interface Blocking {
  /**
   * Executes the blocked command for the key in argument `key`. Returns false, without a change or a reply, if that key has
   * nothing for it.
   */
  readonly serve: (x: Execution, key: number) => boolean;
  /**
   * Returns the command that restores what was taken for a client that has disconnected. `key` and `taken` are the elements of
   * the RESP2 reply that it would have received. "nothing" if no data is lost, as with BLMOVE.
   */
  readonly giveBack:
    | ((key: Buffer, taken: readonly unknown[], args: Arguments) => readonly (string | Buffer)[])
    | "nothing";
}

/** A keyspace event, with the class by which `notify-keyspace-events` enables it. Only watches receive "silent" events. */
export type KeyspaceEvent = readonly [eventClass: EventClass, name: string];
export type EventClass =
  | "generic"
  | "string"
  | "list"
  | "set"
  | "hash"
  | "zset"
  | "stream"
  | "expired"
  | "evicted"
  | "silent";

/** Registrations by the full name of the command. */
export type EngineCommands = Readonly<Record<string, EngineCommand>>;
