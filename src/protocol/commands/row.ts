import type { KeyUseByOptions } from "./key-use.ts";

/**
 * Describes a command as data. Dispatch, COMMAND, ACL categories, the command line's help and docs/reference/commands.md all read it.
 * Sources for commands of Redis: their pages at redis.io, and COMMAND INFO of Redis 7.0.
 */
export interface CommandRow {
  /** The name in lower case: "get". A subcommand has only its own word: "docs" within the row "command". */
  readonly name: string;
  /** Number of arguments with the name, for a subcommand with both words. -n means n or more. */
  readonly arity: number;
  /** Flags in the words of COMMAND INFO. */
  readonly flags: readonly CommandFlag[];
  /** Position of the first key, of the last key (negative: from the end), and the step. Absent without keys. */
  readonly keys?: readonly [first: number, last: number, step: number];
  /**
   * Position of the argument that tells how many keys follow it: "numkeys" of LMPOP and ZUNIONSTORE. `keys` then has only the
   * keys before it.
   */
  readonly keyCount?: number;
  /** The word behind which keys stand, each with an id in the second half of the arguments there: STREAMS of XREAD. */
  readonly keysBehind?: { readonly word: string; readonly from: number };
  /** Words among the options behind which the key for the result may stand: STORE of GEORADIUS. */
  readonly storeWords?: readonly string[];
  /**
   * Keys in places that Redis calls unknown: what becomes of each, and the word in front of it. Without a word, its name follows
   * from stored values: BY and GET of SORT.
   */
  readonly unknownKeys?: readonly (readonly [use: KeyUse, behind?: string])[];
  /**
   * What the command does with its keys, in the words of Redis' key specifications: one entry for all keys, or one for
   * each, the last of which is also for all further keys. Absent means "RW update" for a write and "RO access" for others.
   */
  readonly keyUse?: readonly KeyUse[];
  /** What the command does with its key if that depends on its options. `keyUse` is then the most that it may do. */
  readonly keyUseByOptions?: KeyUseByOptions;
  readonly group: CommandGroup;
  /** The release of Redis that brought the command; "kvorum" for commands that Redis does not have. */
  readonly since: string;
  /** What the command does, in one sentence without a full stop. */
  readonly summary: string;
  /** The time that the command takes: "O(1)", "O(N) where N is …". */
  readonly complexity: string;
  /** Arguments after the name, as redis.io writes them: `key value [NX | XX] [EX seconds | PX milliseconds]`. */
  readonly syntax: string;
  /**
   * Which part carries out the command:
   *
   *     read, write    the engine, by way of the replica
   *     local          the connection alone (PING, HELLO, CLIENT …)
   *     transaction    the connection and the replica together (MULTI, EXEC, WATCH …)
   */
  readonly route: "read" | "write" | "local" | "transaction";
  /**
   * What the connection does with the command between MULTI and EXEC. Absent: it queues the command.
   *
   *     select   queues it; commands that are queued after it use the database that it names (SELECT)
   *     branch   queues it; it decides which of the commands behind it are carried out (IF, ELSE)
   *     run      carries it out at once (MULTI, WATCH)
   *     end      carries it out at once, which gives the transaction up (DISCARD, QUIT, RESET)
   *     commit   carries out the queued commands, which are one item of the log (EXEC)
   */
  readonly insideMulti?: "select" | "branch" | "run" | "end" | "commit";
  /** Members send the command to themselves. It trusts its arguments, so clients are told that it does not exist. */
  readonly isOfMembers?: true;
  /** The command carries another one behind so many arguments: SESSION ID. */
  readonly carriesAt?: number;
  /** The command opens a session, or names one by its first argument. A user with limited rights has only its own sessions. */
  readonly session?: "opens" | "names";
  /** The command runs a script, which its first argument names: by its text, by the hash of that, or as a function. */
  readonly script?: "text" | "hash" | "function";
  /** A command that runs a script begins at this argument: KVORUM AS. */
  readonly scriptAt?: number;
  /** The command sends a message to this kind of channel. */
  readonly publishes?: "channel" | "shard";
  /** A client of RESP2 may send the command while it is subscribed. */
  readonly whileSubscribed?: true;
  /** Overrides whether CLIENT PAUSE WRITE holds the command: it holds PFCOUNT, which may write in Redis, but not SCRIPT LOAD. */
  readonly pausesAsWrite?: boolean;
  /** CLIENT PAUSE never holds the command. Leases expire during a pause, so holding their renewal would release locks. */
  readonly ignoresPause?: true;
  /** The command subscribes to all its arguments, which ACL rules for channels must allow. */
  readonly subscribes?: "channels" | "patterns";
  /** The command changes the state of its connection, so it cannot be sent on a shared one. */
  readonly changesConnection?: true;
  /** The command does not have exactly one reply: SUBSCRIBE, MONITOR. */
  readonly hasManyReplies?: true;
  /** The command holds up its connection, although Redis does not give it the flag "blocking": WAIT. */
  readonly blocksConnection?: true;
  /** One argument may be longer than limits.elementBytesMax, although the command's group does not allow that. */
  readonly takesLongArgument?: true;
  /**
   * Which keys ACL rules must allow in addition to those that the key specifications name. Required for a command that accesses
   * data and has no key specification, or has `storeWords` or `unknownKeys`.
   */
  readonly reaches?: KeyReach;
  /** The option with which a command of the engine waits for a key. Absent: one with the flag "blocking" always may. */
  readonly waitsWith?: "block";
  /**
   * The engine version that all members need before MULTI may queue the command: see `broughtBy` in engine/version.ts. Only for
   * new commands that the connection carries out. Commands of the engine name theirs beside their handler.
   */
  readonly queuedSince?: number;
  /**
   * Arguments that the slow log does not show: all of them, or so many behind each place where a word stands, such as the two
   * behind AUTH in HELLO.
   */
  readonly secret?: "all" | { readonly behind: string; readonly count: number };
  /**
   * For Redis the second word is an argument and no subcommand (DEBUG). So a wrong word and wrong arguments get the same error.
   * Subcommands inherit this.
   */
  readonly parsesWords?: true;
  /** ACL categories beside those that follow from flags and group. Subcommands inherit them. */
  readonly categories?: readonly AclCategory[];
  readonly subcommands?: readonly CommandRow[];
}

/**
 * Keys that a command accesses without naming them. The checks are in engine/state/users/reached-keys.ts.
 *
 *     nothing          none that ACL rules restrict. As in Redis, that includes KEYS and FLUSHALL
 *     allKeys          any key
 *     range            the range of keys in its first arguments
 *     destinations     the key after each of `storeWords`
 *     sortOptions      the keys of BY, GET and STORE
 *     …Lease           the keys of the lease in argument 2
 *     …LockQueue       the keys below the lock name in argument 2. To join, also those of the lease in argument 3
 */
export type KeyReach =
  | "nothing"
  | "allKeys"
  | "range"
  | "destinations"
  | "sortOptions"
  | "readsLease"
  | "writesLease"
  | "readsLockQueue"
  | "writesLockQueue"
  | "joinsLockQueue";

export type CommandGroup =
  | "string"
  | "bitmap"
  | "hyperloglog"
  | "hash"
  | "list"
  | "set"
  | "sorted-set"
  | "geo"
  | "stream"
  | "generic"
  | "transactions"
  | "pubsub"
  | "scripting"
  | "connection"
  | "server"
  | "cluster";

export type AclCategory = "read" | "admin" | "dangerous" | "connection" | "list" | "set" | "sortedset";

/** How a command uses a key: reads (RO), changes (RW), overwrites (OW) or removes it (RM), and what it does with the value. */
export type KeyUse =
  | "RO"
  | "RO access"
  | "RW access"
  | "RW access update"
  | "RW access update variable_flags"
  | "RW access delete"
  | "RW delete"
  | "RW update delete"
  | "RW access insert"
  | "RW insert"
  | "RW update"
  | "OW insert"
  | "OW update"
  | "RM delete"
  /** No key: a shard channel, by which clients of Redis Cluster choose the node. */
  | "not_key";

export type CommandFlag =
  | "write"
  | "readonly"
  | "denyoom"
  | "admin"
  | "noscript"
  | "loading"
  | "stale"
  | "fast"
  | "no_auth"
  | "no_multi"
  | "blocking"
  | "allow_busy"
  | "skip_slowlog"
  | "no_async_loading"
  | "movablekeys"
  | "no_mandatory_keys"
  | "skip_monitor"
  | "pubsub";

/** A row whose absent fields are there, and undefined. */
type WholeRow = { readonly [Field in keyof Required<CommandRow>]: CommandRow[Field] };

/** A row with the fields that are computed when the table of commands is built. */
export interface Command extends WholeRow {
  /** Position in the table, by which handlers are found without a string. */
  readonly id: number;
  /** The name, or both names of a subcommand: "get", "config|get". */
  readonly fullName: string;
  readonly isWrite: boolean;
  /** Whether the command is written to the log: writes, and EXEC. */
  readonly becomesItem: boolean;
  /** Whether the command is refused while memory exceeds maxmemory. */
  readonly denyOom: boolean;
  /** Whether the command may wait for a key: BLPOP. */
  readonly waits: boolean;
  /**
   * A read or write of one key of which its name says all: no argument makes it wait, makes a read of it, or is a command itself. Most
   * requests are such, so they pass by what looks for that.
   */
  readonly isPlain: boolean;
  /** Position of the first key. 0, as `lastKey` and `keyStep`, if the command has no keys. */
  readonly firstKey: number;
  readonly lastKey: number;
  readonly keyStep: number;
  readonly children: readonly Command[];
}
