import type { KeyUseByOptions } from "./key-use.ts";

/**
 * Describes a command as data. Dispatch, COMMAND, ACL categories, the CLI's help and
 * docs/reference/commands.md all read it. The facts about Redis commands come from their pages at redis.io
 * and from COMMAND INFO of Redis 7.0.
 */
export interface CommandDefinition {
  /** The name in lower case, such as "get". A subcommand has only its own name: "docs" for COMMAND DOCS. */
  readonly name: string;
  /** Number of arguments, including the command name and any subcommand name. -n means n or more. */
  readonly arity: number;
  /** Flags, named as in COMMAND INFO. */
  readonly flags: readonly CommandFlag[];
  /** Position of the first key, of the last key (negative: from the end), and the step. Absent without keys. */
  readonly keys?: readonly [first: number, last: number, step: number];
  /**
   * Position of the argument that holds the number of keys after it: "numkeys" of LMPOP and ZUNIONSTORE. If
   * set, `keys` describes only the keys before that argument.
   */
  readonly keyCount?: number;
  /**
   * The keyword, searched from position `from`, that is followed by keys and then one id per key: STREAMS of
   * XREAD.
   */
  readonly keysAfter?: { readonly word: string; readonly from: number };
  /** Options that are followed by a destination key, such as STORE of GEORADIUS. */
  readonly storeOptions?: readonly string[];
  /**
   * Keys whose position Redis reports as unknown: how each is used, and the keyword that precedes it. Without
   * a keyword, the key name is derived from stored values, as for BY and GET of SORT.
   */
  readonly unknownKeys?: readonly (readonly [use: KeyUse, keyword?: string])[];
  /**
   * How the command uses its keys, as flags of Redis' key specifications. Holds either one entry for all keys
   * or one per key, where the last entry also covers all remaining keys. Defaults to "RW update" for a write
   * and "RO access" otherwise.
   */
  readonly keyUse?: readonly KeyUse[];
  /**
   * Computes how the command uses its key if that depends on its options. `keyUse` is then the upper bound.
   */
  readonly keyUseByOptions?: KeyUseByOptions;
  readonly group: CommandGroup;
  /** The Redis release that introduced the command, or "kvorum" for commands that Redis does not have. */
  readonly since: string;
  /** What the command does, in one sentence without a full stop. */
  readonly summary: string;
  /** The time complexity, such as "O(1)" or "O(N) where N is …". */
  readonly complexity: string;
  /** Arguments after the name, as redis.io writes them: `key value [NX | XX] [EX seconds | PX milliseconds]`. */
  readonly syntax: string;
  /**
   * Which component executes the command:
   *
   *     read, write    the engine, through the replica
   *     local          the connection alone (PING, HELLO, CLIENT …)
   *     transaction    the connection and the replica together (MULTI, EXEC, WATCH …)
   */
  readonly route: "read" | "write" | "local" | "transaction";
  /**
   * What the connection does with the command between MULTI and EXEC. By default it queues the command.
   *
   *     select   queues it; commands queued after it use the database that it names (SELECT)
   *     branch   queues it; it decides which of the commands after it are executed (IF, ELSE)
   *     run      executes it immediately (MULTI, WATCH)
   *     end      executes it immediately, which discards the transaction (DISCARD, QUIT, RESET)
   *     commit   executes the queued commands as one log item (EXEC)
   */
  readonly insideMulti?: "select" | "branch" | "run" | "end" | "commit";
  /**
   * An internal command that only members submit. It trusts its arguments, so clients get an unknown-command
   * error.
   */
  readonly isInternal?: true;
  /** The command wraps another command, whose name is at this position: SESSION ID. */
  readonly wrappedCommandAt?: number;
  /**
   * The command opens a session, or names one in its first argument. A restricted user can use only its own
   * sessions.
   */
  readonly session?: "opens" | "names";
  /**
   * The command runs a script. Its first argument is the source text, the SHA1 of the source, or a function
   * name.
   */
  readonly script?: "text" | "hash" | "function";
  /** The command wraps a script command, whose name is at this position: KVORUM AS. */
  readonly scriptAt?: number;
  /** The command publishes a message to this kind of channel. */
  readonly publishes?: "channel" | "shard";
  /** A client of RESP2 may send the command while it is subscribed. */
  readonly whileSubscribed?: true;
  /**
   * Overrides whether CLIENT PAUSE WRITE pauses the command. It pauses PFCOUNT, which may write in Redis, but
   * not SCRIPT LOAD.
   */
  readonly pausesAsWrite?: boolean;
  /**
   * CLIENT PAUSE never pauses the command. Leases expire during a pause, so delaying their renewal would
   * release locks.
   */
  readonly ignoresPause?: true;
  /** The command subscribes to all its arguments, which ACL rules for channels must allow. */
  readonly subscribes?: "channels" | "patterns";
  /** The command changes the state of its connection, so it cannot be sent on a shared one. */
  readonly changesConnection?: true;
  /** The command does not have exactly one reply: SUBSCRIBE, MONITOR. */
  readonly hasManyReplies?: true;
  /** The command blocks its connection, although Redis does not give it the "blocking" flag: WAIT. */
  readonly blocksConnection?: true;
  /** One argument may be longer than limits.elementBytesMax, although the command's group does not allow that. */
  readonly takesLongArgument?: true;
  /**
   * Which keys ACL rules must allow in addition to those that the key specifications name. Required for a command that accesses
   * data and has no key specification, or has `storeOptions` or `unknownKeys`.
   */
  readonly reaches?: KeyReach;
  /**
   * The option that makes an engine command block on a key. If absent, a command with the "blocking" flag can
   * always block.
   */
  readonly waitsWith?: "block";
  /**
   * The engine version that all members need before MULTI may queue the command: see `broughtBy` in
   * engine/version.ts. Set only for new commands that the connection executes. Engine commands declare their
   * version with their handler.
   */
  readonly queuedSince?: number;
  /**
   * Arguments that the slow log redacts: all of them, or `count` arguments after each occurrence of a
   * keyword, such as the two after AUTH in HELLO.
   */
  readonly secret?: "all" | { readonly keyword: string; readonly count: number };
  /**
   * Redis treats the second argument as an ordinary argument and not as a subcommand (DEBUG), so an unknown
   * subcommand and a wrong number of arguments produce the same error. Subcommands inherit this.
   */
  readonly parsesSubcommand?: true;
  /** ACL categories in addition to those derived from the flags and group. Subcommands inherit them. */
  readonly categories?: readonly AclCategory[];
  readonly subcommands?: readonly CommandDefinition[];
}

/**
 * Keys that a command accesses without naming them. The checks are in engine/state/users/reached-keys.ts.
 *
 *     nothing          none that ACL rules restrict. As in Redis, that includes KEYS and FLUSHALL
 *     allKeys          any key
 *     range            the range of keys in its first arguments
 *     destinations     the key after each of `storeOptions`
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
  /** Not a key but a shard channel, which Redis Cluster clients use to choose the node. */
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

/** A definition in which every optional field is present, possibly as undefined. */
type CompleteDefinition = { readonly [Field in keyof Required<CommandDefinition>]: CommandDefinition[Field] };

/** A command definition plus the fields that are computed when the command table is built. */
export interface Command extends CompleteDefinition {
  /** Index in the command table, used to find handlers without a string lookup. */
  readonly id: number;
  /** The name, or both names of a subcommand: "get", "config|get". */
  readonly fullName: string;
  readonly isWrite: boolean;
  /** Whether the command is written to the log: writes, and EXEC. */
  readonly isLogged: boolean;
  /** Whether the command is refused while memory exceeds maxmemory. */
  readonly denyOom: boolean;
  /** Whether the command may block on a key, as BLPOP does. */
  readonly waits: boolean;
  /**
   * Whether this is a single-key read or write that the name alone classifies: no argument can make it block
   * or turn it into a read, and it wraps no other command. Most requests are plain and skip those checks.
   */
  readonly isPlain: boolean;
  /** Position of the first key. It is 0, as are `lastKey` and `keyStep`, if the command has no keys. */
  readonly firstKey: number;
  readonly lastKey: number;
  readonly keyStep: number;
  readonly children: readonly Command[];
}
