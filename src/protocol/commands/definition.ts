import type { CostClass, GrowthClass } from "./cost.ts";
import type { KeyUseByOptions } from "./key-use.ts";
import type { Sharding } from "./sharding.ts";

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
  /**
   * Positions of the first and last key (negative counts from the end), and the step between keys. Absent if
   * there are no keys.
   */
  readonly keys?: readonly [first: number, last: number, step: number];
  /**
   * Position of the argument that holds the number of keys after it: "numkeys" of LMPOP and ZUNIONSTORE. If
   * set, `keys` describes only the keys before that argument.
   */
  readonly keyCount?: number;
  /** The step between the keys that `keyCount` counts, if it is not 1. In MSETEX, a value follows each key. */
  readonly countedKeyStep?: number;
  /**
   * The keyword, searched from position `from`, that is followed by keys and then one id per key: STREAMS of
   * XREAD.
   */
  readonly keysAfter?: { readonly word: string; readonly from: number };
  /** Set if the option KEYS can replace the key with a list of keys, as in MIGRATE. */
  readonly hasKeysOption?: true;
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
   * Computes how the command uses its key if that depends on its options. `keyUse` then describes the
   * broadest possible use.
   */
  readonly keyUseByOptions?: KeyUseByOptions;
  readonly group: CommandGroup;
  /** The Redis release that introduced the command, or "kvorum" for commands that Redis does not have. */
  readonly since: string;
  /** What the command does, in one sentence without a full stop. */
  readonly summary: string;
  /** The time complexity, such as "O(1)" or "O(N) where N is …". */
  readonly complexity: string;
  /**
   * Argument syntax in redis.io notation, without the command name: `key value [NX | XX] [EX seconds | PX
   * milliseconds]`.
   */
  readonly syntax: string;
  /**
   * Which component executes the command:
   *
   *     read, write    the engine (state machine), through this node's replication layer
   *     local          the connection alone (PING, HELLO, CLIENT …)
   *     transaction    the connection and the replication layer together (MULTI, EXEC, WATCH …)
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
   * Set for an internal command that only cluster members submit. It trusts its arguments, so clients get an
   * unknown-command error.
   */
  readonly isInternal?: true;
  /** The cost class of a write. `FamilyDefinition` requires it. */
  readonly cost?: CostClass;
  readonly growth?: GrowthClass;
  /** Set if another command follows this one's own arguments. See prefixes.ts. */
  readonly prefix?: Prefix;
  /**
   * Position of the wrapped command's name, for a prefix that clients send. It is for words that cannot be resolved:
   * those in a client, and names that `rename-command` may change. Other code reads the `Resolution`.
   */
  readonly wrappedCommandAt?: number;
  /**
   * Whether the command opens a client session (which deduplicates retried writes) or refers to one by its
   * first argument. An ACL-restricted user can only use its own sessions.
   */
  readonly session?: "opens" | "names";
  /**
   * For a command that runs a script, what its first argument is: the source text, the source's SHA-1 digest,
   * or a function name.
   */
  readonly script?: "text" | "hash" | "function";
  /** For a command that publishes a message, the kind of channel. */
  readonly publishes?: "channel" | "shard";
  /** Set if a RESP2 client may send the command while it is subscribed. */
  readonly whileSubscribed?: true;
  /**
   * Overrides whether CLIENT PAUSE WRITE pauses the command. True for PFCOUNT, which may write in Redis;
   * false for SCRIPT LOAD.
   */
  readonly pausesAsWrite?: boolean;
  /**
   * Set if CLIENT PAUSE never delays the command. Leases still expire during a pause, so delaying their
   * renewal would release locks.
   */
  readonly ignoresPause?: true;
  /**
   * For a subscribe command, whether its arguments are channels or patterns. ACL channel rules must allow all
   * of them.
   */
  readonly subscribes?: "channels" | "patterns";
  /** Set if the client may cache the reply, because it is short and changes only when the key does. */
  readonly isCacheable?: true;
  /** Set if the command changes connection state, so that it cannot be sent on a shared connection. */
  readonly changesConnection?: true;
  /** Set if the command does not produce exactly one reply, such as SUBSCRIBE or MONITOR. */
  readonly hasManyReplies?: true;
  /** Set if the command blocks its connection but lacks the "blocking" flag in Redis, such as WAIT. */
  readonly blocksConnection?: true;
  /**
   * Keys that the command accesses beyond its key specifications, and that ACL rules must also allow.
   * Required for a command that accesses data and has no key specification, or has `storeOptions` or
   * `unknownKeys`.
   */
  readonly reaches?: KeyReach;
  /**
   * When a restarted member that serves its stored users holds the command until it has the current ones. The default
   * is "always" for a write, "asRead" for a read, and otherwise never. Subcommands inherit this.
   *
   *     always   the command needs the leader anyway
   *     asRead   unless the client accepts stale reads
   */
  readonly needsUsers?: "always" | "asRead";
  /** Set if the command changes the stored users. No follower commits it before the leader does. */
  readonly changesUsers?: true;
  /** Set if clients coordinate through the command, so that it must not depend on clocks. Subcommands inherit this. */
  readonly ignoresReadLease?: true;
  /** Set if the command uses the database of the etcd API, whichever one is selected. Subcommands inherit this. */
  readonly isEtcdRequest?: true;
  /** Set if the command creates a lease. It is refused while leases have used up their share of maxmemory. */
  readonly grantsLease?: true;
  /** Position of the lease ID, in a command that the holder of the lease sends. */
  readonly leaseAt?: number;
  /** Set if the command is idempotent, and its effect lasts until the end of its log entry. */
  readonly lastsForEntry?: true;
  /** Set if an argument of a write can name a database. */
  readonly namesDatabase?: true;
  /**
   * The databases that ACL rules must allow, apart from those that the arguments name. The default is "all" for a command
   * that flushes or reaches all keys, and "selected" for one that has keys or is in @keyspace, @read or @write.
   */
  readonly usesDatabases?: "none" | "selected" | "all";
  /** For a command that deletes all keys, the databases that it empties. */
  readonly flushes?: "selected" | "all";
  /** Set for a read that is refused if the node is not a cluster. */
  readonly needsCluster?: true;
  /**
   * Set for a common write whose reply is a status, a number or an ID, whatever its keys contain. It may share a link
   * between shards with the commands of other clients.
   */
  readonly hasShortReply?: true;
  /** How the command behaves in a sharded cluster. Required for a read or write without keys. */
  readonly sharding?: Sharding;
  /**
   * The option that makes a read or write command block on a key. If absent, a command with the "blocking"
   * flag can always block.
   */
  readonly waitsWith?: "block";
  /**
   * Minimum engine version for MULTI to queue the command; see `introducedIn` in engine/version.ts. Set only for
   * new commands that the connection executes. Engine commands declare their version with their handler.
   */
  readonly queuedSince?: number;
  /** Set if the arguments may contain a password, which must not be logged or shown. */
  readonly secret?: SecretArguments;
  /**
   * Set if Redis treats the subcommand as an ordinary argument, as for DEBUG. An unknown subcommand and a
   * wrong argument count then produce the same error. Subcommands inherit this.
   */
  readonly parsesSubcommand?: true;
  /** ACL categories in addition to those derived from the flags and group. Subcommands inherit them. */
  readonly categories?: readonly AclCategory[];
  readonly subcommands?: readonly CommandDefinition[];
}

/** The kinds of prefix: KVORUM WAIT, KVORUM JOIN, SESSION ID, and KVORUM AS with its variants or KVORUM FOR. */
export type Prefix = "wait" | "join" | "session" | "user";

/**
 * What the prefixes of a request contain. `commandOf` and `findSubcommand` return a command that is resolved for their
 * arguments. One that was found by its name or ID wraps nothing. Positions count from the command's own name.
 */
export interface Resolution {
  /** The command after all prefixes. Without a prefix, it is the command itself. */
  readonly inner: Command;
  /** Position of the name of `inner`. */
  readonly innerAt: number;
  /** Only for SESSION ID: the command directly after it, which may have the prefix KVORUM AS. */
  readonly numbered: Command | undefined;
  /** Position of the session's ID, which the sequence number follows. It is 0 without SESSION ID. */
  readonly sessionAt: number;
}

/**
 * Which keys a command accesses implicitly, for the ACL checks in engine/state/users/reached-keys.ts:
 *
 *     nothing          none that ACL rules restrict. As in Redis, that includes KEYS and FLUSHALL
 *     allKeys          any key
 *     range            the key range given by its first arguments
 *     destinations     the key after each of `storeOptions`
 *     sortOptions      the keys of BY, GET and STORE
 *     …Lease           the keys attached to the lease in argument 2
 *     …LockQueue       the keys prefixed by the lock name in argument 2;
 *                      joinsLockQueue also covers the keys of the lease in argument 3
 *     readsCursor      the keys with the prefixes of the search index in argument 2
 *     …Index           the keys with the prefixes of the search index in argument 1;
 *                      aliasesIndex also covers the index in argument 2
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
  | "joinsLockQueue"
  | "readsCursor"
  | "createsIndex"
  | "readsIndex"
  | "changesIndex"
  | "aliasesIndex"
  | "dropsIndex";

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
  | "json"
  | "bf"
  | "search"
  | "generic"
  | "transactions"
  | "pubsub"
  | "scripting"
  | "connection"
  | "server"
  | "cluster";

export type AclCategory =
  "keyspace" | "read" | "admin" | "dangerous" | "connection" | "list" | "set" | "sortedset";

/**
 * Redis key specification flags: the key is read (RO), modified (RW), overwritten (OW) or removed (RM),
 * followed by the operations on its value.
 */
export type KeyUse =
  | "RO"
  | "RO access"
  | "RW access"
  | "RW access update"
  | "RW access update variable_flags"
  | "RW access delete"
  | "RW access delete incomplete"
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
  | "asking"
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
export type CompleteDefinition = {
  readonly [Field in keyof Required<CommandDefinition>]: CommandDefinition[Field];
};

/** A command definition plus the fields that are computed when the command table is built. */
export interface Command extends CompleteDefinition, Resolution {
  /** Index in the command table, used to find handlers without a string lookup. */
  readonly id: number;
  /** The command name, including the parent for a subcommand: "get", "config|get". */
  readonly fullName: string;
  /** The sharding of the definition, with the default scope if it states none. */
  readonly sharding: Sharding;
  readonly isWrite: boolean;
  /** Whether the command is written to the log: writes, and EXEC. */
  readonly isLogged: boolean;
  /** Whether the command is refused while memory exceeds maxmemory. */
  readonly denyOom: boolean;
  /** The growth of the definition, or its default. */
  readonly growth: GrowthClass;
  /** Whether a read may use a read lease. A script may not, because it could read a lock. */
  readonly mayUseLease: boolean;
  /** Whether the command may block on a key, as BLPOP does. */
  readonly waits: boolean;
  /**
   * Whether this is a single-key read or write whose handling does not depend on its arguments: it never
   * blocks, has no read-only variant, names no database and wraps no other command. Most requests qualify, and skip those
   * checks.
   */
  readonly isPlain: boolean;
  /** Position of the first key. It is 0, as are `lastKey` and `keyStep`, if the command has no keys. */
  readonly firstKey: number;
  readonly lastKey: number;
  readonly keyStep: number;
  readonly children: readonly Command[];
}

/** Describes the arguments that may contain a password. Whatever does not match the description counts as one. */
interface SecretArguments {
  /** The index of the first such argument. */
  readonly from: number;
  /** Set if they are the names and values of settings, or another command. */
  readonly are?: "settings" | "command";
  /** The options whose values are credentials, each with the number of its values. */
  readonly credentials?: Readonly<Record<string, number>>;
  /** The other options, each with the number of its values. */
  readonly options?: Readonly<Record<string, number>>;
}
