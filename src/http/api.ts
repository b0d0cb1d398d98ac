/**
 * The types of the HTTP API between the dashboard and a node. The dashboard imports them too, so both sides
 * are checked against the same definitions. Unless a name says otherwise, timestamps are Unix milliseconds by
 * the responding node's clock.
 */

import type { Alarm } from "../base/health.ts";
import type { DatabaseUsage } from "../base/memory/database-usage.ts";

/** The part of an overview that every user may see, like the topology in the reply to HELLO. */
export interface Layout extends Pick<Overview, "id" | "role" | "databases"> {
  readonly cluster: Pick<ClusterInfo, "term" | "leader"> & {
    readonly members: readonly Pick<MemberDetails, "id" | "http" | "isAwaited">[];
  };
  readonly sharding?: Pick<Sharding, "own" | "isForwarding"> & {
    readonly shards: readonly Pick<ShardDetails, "shard" | "members">[];
  };
}

/**
 * The response to GET /api/overview?since=MS&event=NUMBER: the node's state, its view of the cluster, and the
 * samples and events since an earlier response.
 */
export interface Overview {
  readonly nowMs: number;
  readonly id: string;
  readonly version: string;
  readonly startedMs: number;
  readonly role: "leader" | "follower" | "candidate" | "learner" | "loading";
  /** The reason why this node cannot serve reads and writes. Empty if it is ready. */
  readonly trouble: string;
  /** Conditions of this node that need attention. */
  readonly alarms: readonly Alarm[];
  /** This node's Raft group: the whole cluster, or one of its shards. */
  readonly cluster: ClusterInfo;
  /** Absent until a cluster's first split begins. */
  readonly sharding?: Sharding;
  /** The number of databases. */
  readonly databases: number;
  /**
   * The search indexes for which the user may execute FT.INFO; absent if there are none. Those that are being built come
   * first, then those with failures.
   */
  readonly indexes?: readonly IndexInfo[];
  /** Whether `indexes` is truncated. */
  readonly hasMoreIndexes?: boolean;
  /** The usage of each database and by each user. Members of release 0.6.0 report neither. */
  readonly databaseUsage?: readonly DatabaseUsage[];
  readonly userUsage?: readonly {
    readonly name: string;
    readonly commands: number;
    readonly cpuMs: number;
  }[];
  readonly figures: NodeMetrics;
  readonly samples: readonly Sample[];
  /** The sequence number of the latest event. */
  readonly lastEvent: number;
  readonly events: readonly ClusterEvent[];
}

export interface ClusterInfo {
  /** The cluster ID. Empty if the node does not belong to a cluster. */
  readonly id: string;
  readonly term: number;
  /** The leader's ID, or undefined while no leader is known. */
  readonly leader?: string;
  /** The number of voters that must have a write on disk before it is acknowledged. */
  readonly writeQuorum: number;
  readonly readMode: "linearizable" | "lease" | "quorum" | "stale";
  /** The number of voters that a read consults in "quorum" mode. */
  readonly readQuorum: number;
  /** False if the data is kept in memory only. */
  readonly isDurable: boolean;
  readonly members: readonly MemberDetails[];
}

export interface Sharding {
  /** The number of the responding node's shard. */
  readonly own: number;
  /** Whether the node forwards commands for other shards (`redirect forward`), instead of replying MOVED. */
  readonly isForwarding: boolean;
  /** All shards in slot order. The state of the others may be a few seconds old. */
  readonly shards: readonly ShardDetails[];
  readonly split?: SplitInfo;
  readonly merge?: MergeInfo;
  readonly rebalance?: RebalanceInfo;
}

export interface ShardDetails {
  readonly shard: number;
  /** The first and the last slot. */
  readonly first: number;
  readonly last: number;
  /** The Raft term, or 0 if the shard has not reported yet. */
  readonly term: number;
  /** The leader's ID. Empty while no leader is known. */
  readonly leader: string;
  readonly members: readonly Pick<MemberDetails, "id" | "isVoter" | "client" | "http">[];
  readonly keys: number;
  /** Memory used by keys and values. */
  readonly bytes: number;
  /** The sum over the members of the shard. */
  readonly commandsPerSecond: number;
  /** False if no member has answered the last request. The other fields then have their last known values. */
  readonly isReachable: boolean;
}

/** A split in progress, which moves the slots of `parent` from `first` on to the new shard `shard`. */
export interface SplitInfo {
  readonly parent: number;
  readonly shard: number;
  readonly first: number;
  readonly phase: "joining" | "copying" | "switching" | "canceling";
  /** How much of the data the new members have copied. */
  readonly percent: number;
  /** What the split is waiting for. Empty if it is making progress. */
  readonly obstacle: string;
}

/** A rebalance or drain in progress. `percent` covers all of its moves, and `phase` describes the current one. */
export interface RebalanceInfo extends Pick<SplitInfo, "percent" | "obstacle"> {
  /** The machines that are being drained. */
  readonly drained: readonly string[];
  /** The number of completed moves. */
  readonly moves: number;
  readonly phase: SplitInfo["phase"] | "removing";
}

/** A merge in progress, which moves all slots of `shard` to its lower neighbor `into`. */
export interface MergeInfo extends Pick<SplitInfo, "percent" | "obstacle"> {
  readonly shard: number;
  readonly into: number;
  readonly phase: "copying" | "switching" | "removing" | "canceling";
}

/** The responding member's copy of a search index. Its strings have one character per byte. */
export interface IndexInfo {
  readonly name: string;
  readonly keyType: "HASH" | "JSON";
  readonly prefixes: readonly string[];
  readonly documents: number;
  readonly bytes: number;
  /** The number of keys that were not indexed because of an invalid value. */
  readonly failures: number;
  /** Some of those keys, the most recently written first. A member of release 0.6.0 omits them. */
  readonly latestFailures?: readonly { readonly key: string; readonly error: string }[];
  /** The completed part of the build, from 0 to 1. */
  readonly progress: number;
  /** Whether the build has paused because the member has reached maxmemory. */
  readonly isPaused: boolean;
}

export interface MemberDetails {
  readonly id: string;
  readonly isVoter: boolean;
  /** The member's client address and HTTP address as HOST:PORT, if known. */
  readonly client?: string;
  readonly http?: string;
  /** Whether the member has been added to the cluster but has not joined yet. */
  readonly isAwaited: boolean;
  /** Whether the responding node has a connection to this member. */
  readonly isConnected?: boolean;
  /** The alarms that this member has reported to the responding node. */
  readonly alarms?: readonly Alarm[];
  /** The state of replication to this member. Only the leader reports this field and the following ones. */
  readonly link?: "online" | "loading" | "lost";
  readonly silentMs?: number;
  readonly lagEntries?: number;
  readonly lagBytes?: number;
  readonly lagMs?: number;
}

export interface NodeMetrics {
  readonly commitIndex: number;
  readonly appliedIndex: number;
  readonly lastIndex: number;
  readonly keys: number;
  /** Memory used by keys and values. */
  readonly dataBytes: number;
  /** Total memory in use, including process overhead and client buffers. */
  readonly usedBytes: number;
  /** The memory limit (maxmemory), or 0 for no limit. */
  readonly usedBytesMax: number;
  readonly clients: number;
  readonly clientsMax: number;
  readonly logBytes: number;
  /**
   * The disk state: "ok", "none" for an in-memory node, or the code of the error that has stopped all writes.
   */
  readonly disk: string;
  /** When the last snapshot finished, or 0 if there has been none. */
  readonly snapshotMs: number;
}

/** The metrics for a one-second interval. */
export interface Sample {
  readonly atMs: number;
  /** The number of commands executed. `errors` is the number of error replies. */
  readonly commands: number;
  readonly errors: number;
  /**
   * The median write latency in milliseconds; `slowWriteMs` is the p99. Both are null if there were no
   * writes.
   */
  readonly writeMs: number | null;
  readonly slowWriteMs: number | null;
  /** The p99 latency of log writes to disk in milliseconds, or null if there were none. */
  readonly diskMs: number | null;
}

/** An entry in the dashboard's event list, such as an election or a disk failure. */
export interface ClusterEvent {
  /**
   * The event's sequence number on this node. A recurring event gets a new number each time it is updated.
   */
  readonly number: number;
  /** Identifies the event. All members that report the same event use the same key. */
  readonly key: string;
  readonly atMs: number;
  readonly kind: "leader" | "member" | "snapshot" | "disk" | "refusal" | "node";
  readonly grade: "good" | "plain" | "bad";
  readonly text: string;
}

/** The response to GET /api/user, which needs no permission. */
export interface UserInfo {
  /** The existing databases to which ACL rules confine the user, in ascending order; absent if they do not. */
  readonly databases?: readonly number[];
}

/** A command argument or a string in a reply. Bytes that are not valid UTF-8 are base64-encoded. */
export type Text = string | { readonly base64: string };

/**
 * The body of POST /api/commands, which executes commands in order with the permissions of the logged-in
 * user. Each command is an array of its name and arguments.
 */
export interface CommandsRequest {
  readonly db?: number;
  readonly commands: readonly (readonly Text[])[];
}

/**
 * The body of POST /api/commands/checked, which lets one request read a watched key and then write it. The
 * first commands must have the replies in `expected`, one each. Otherwise the others are not executed, and have
 * no replies.
 */
export interface CheckedRequest extends CommandsRequest {
  readonly expected: readonly (Text | number)[];
}

export interface CommandsResponse {
  readonly replies: readonly Value[];
}

/** A RESP3 reply as JSON. Sets become arrays, and integers beyond 2^53 become decimal strings. */
export type Value =
  | null
  | boolean
  | number
  | Text
  | readonly Value[]
  | { readonly pairs: readonly (readonly [Value, Value])[] }
  | { readonly error: string }
  /** Only in a console: a status, a verbatim string or a very large or infinite number, shown without quotes. */
  | { readonly literal: string };

/**
 * One line of the response to POST /api/follow, which also takes a `CommandsRequest`. The response has a JSON
 * line for each reply and each later push message, until the client closes the connection.
 */
export type FollowLine = { readonly reply: Value } | { readonly push: readonly Value[] };

/**
 * One line of the response to POST /api/console, whose body is `{"db": NUMBER}`. The response represents one
 * client connection, and continues until either side closes it. The first line is `opened`.
 */
export type ConsoleLine = (
  | { readonly opened: string; readonly member: string; readonly commands: readonly CommandHelp[] }
  | FollowLine
  | { readonly closed: string }
) & { readonly state?: ConsoleState };

export interface ConsoleState {
  readonly db: number;
  readonly mode: "normal" | "transaction" | "subscribed" | "monitor";
}

export interface CommandHelp {
  /** The name in upper case, including any subcommand: "CLIENT LIST". */
  readonly name: string;
  readonly syntax: string;
  readonly summary: string;
}

/** The body of POST /api/console/input, which sends one command. Its replies appear in the console's response. */
export interface ConsoleInput {
  /** The secret token in the console's `opened` line. */
  readonly connection: string;
  /** The command, quoted as for redis-cli. */
  readonly line: string;
}

/** The response body of a rejected request. */
export interface Refusal {
  readonly error: string;
  /** Whether logging in could make the request succeed. */
  readonly needsLogin: boolean;
  /** Only from /api/overview, for a user without permission for INFO. */
  readonly layout?: Layout;
  /** Only from /api/overview, before a login: the HTTP addresses of the other members. */
  readonly addresses?: readonly string[];
}
