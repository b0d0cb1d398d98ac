import type { Alarm } from "../base/health.ts";
import type { BufferPool } from "../base/memory/buffer-pool.ts";
import type { ReplicatedLimits } from "../engine/replicated-limits.ts";
import type { Relay } from "../peers/contract.ts";
import type { Clock } from "../platform/clock.ts";
import type { Disk } from "../platform/disk/disk.ts";
import type { Logger } from "../platform/logger.ts";
import type { Net, Stream, StreamHandler } from "../platform/net/net.ts";
import type { Dialer } from "../platform/net/net-connect.ts";
import type { TlsInfo } from "../platform/net/tls-port.ts";
import type { HostProcess, LoopWatch } from "../platform/process.ts";
import type { Arguments } from "../protocol/arguments.ts";
import type { Command } from "../protocol/commands/definition.ts";
import type { PushMessage } from "../protocol/push-message.ts";
import type { ReplyWriter } from "../protocol/reply-writer.ts";
import type { PubSubHub } from "../pubsub/hub.ts";
import type { Tracking } from "../pubsub/tracking.ts";
import type { DiskSpace, Replica, Request } from "../replica/contract.ts";
import type { HeldClient } from "../replica/hold.ts";
import type { Settings } from "../settings/settings.ts";
import type { SettingValues } from "../settings/table.ts";
import type { Watches } from "../watches/contract.ts";
import type { AccessControl } from "./access/access-control.ts";
import type { RenamedCommands } from "./access/renamed-commands.ts";
import type { Admission } from "./admission.ts";
import type { Backups } from "./backups.ts";
import type { ClientPause } from "./client-pause.ts";
import type { ClientPort } from "./client-port.ts";
import type { ClusterClients } from "./cluster/cluster-clients.ts";
import type { ClientState } from "./connection/client-state.ts";
import type { DeferredReply } from "./connection/deferred-reply.ts";
import type { HeldMemory } from "./connection/held-memory.ts";
import type { LeaseHolders } from "./lease-holders.ts";
import type { MemoryBudget } from "./memory/budget.ts";
import type { ClientMemory } from "./memory/client-memory.ts";
import type { Evictor } from "./memory/evictor.ts";
import type { MemoryLimits } from "./memory/limits.ts";
import type { Releaser } from "./memory/releaser.ts";
import type { WatchMemory } from "./memory/watch-memory.ts";
import type { MissingKeys } from "./missing-keys.ts";
import type { Monitors } from "./monitors.ts";
import type { EngineSettings } from "./settings/engine-settings.ts";
import type { EtcdDatabase } from "./settings/etcd-database.ts";
import type { MemoryReport } from "./settings/memory-report.ts";
import type { ReplicatedSettings } from "./settings/replicated-settings.ts";
import type { PartialReplica, ShardDirectory, SharedState, VoterShortage } from "./shards.ts";
import type { Shutdown } from "./shutdown.ts";
import type { CommandLogs } from "./stats/command-log.ts";
import type { LatencyMonitor } from "./stats/latency.ts";
import type { Stats } from "./stats/stats.ts";
import type { RdbExports, RdbSource } from "./transfer/rdb-exports.ts";
import type { TargetPool } from "./transfer/target-pool.ts";

/**
 * How a connection is closed.
 *
 *   whenAnswered   answers the commands that were received, then closes
 *   whenSent       executes no more commands, and closes once the pending replies are sent
 *   timeout        like "whenSent", but destroys a connection that is already closing
 *   now            discards the pending replies, and removes the client before the call returns (CLIENT KILL)
 */
export type CloseMode = "whenAnswered" | "whenSent" | "timeout" | "now";

/**
 * A client as seen by the handlers of local commands (PING, HELLO, CLIENT, INFO …), which the server executes
 * without the replication layer. A handler writes its reply to `out`, or defers it through `late`. The
 * connection handles reading, reply order and backpressure.
 */
export interface ClientContext {
  readonly out: ReplyWriter;
  /** Per-connection state: database, name, user, MULTI queue. */
  readonly state: ClientState;
  /** The client's reusable request object. It holds the read mode and quorums for its next commands. */
  readonly request: Request;
  readonly late: DeferredReply;
  /** Whether a handler may make the next command wait. False inside EXEC, where only `late.when` can defer a reply. */
  readonly mayAnswerLater: boolean;
  readonly server: ServerContext;

  /** Whether the client's user may learn which keys change in a database. */
  seesDatabase(db: number): boolean;
  /** Sends a push message after the replies written so far, never inside one. */
  push(message: PushMessage): void;
  /** Like `push`, but sends the message again after any reply to a read that it overtakes. */
  pushInvalidation(message: PushMessage): void;
  /** Whether commands have arrived that cannot be decoded yet. */
  readonly hasWaitingInput: boolean;
  /** Sends part of a deferred reply. Resolves when it has been sent, or the connection has closed. */
  sendRaw(bytes: Buffer): Promise<void>;
  /** Sends a MONITOR line, ordered like a push message. */
  sendMonitorLine(line: string): void;
  /** Whether the running command is part of a transaction that may still be rolled back. */
  readonly mayBeUndone: boolean;
  close(mode: CloseMode): void;
  /**
   * Disconnects a faulty client: discards its pending replies and logs the reason. This is safe during any command,
   * because its subscriptions and its blocked command are released only when the stream has closed.
   */
  destroy(reason: string): void;

  /** Whether replies to accepted commands are outstanding. */
  readonly isWaiting: boolean;
  /** Whether the connection is closed. */
  readonly isGone: boolean;

  // The remaining members are reported by CLIENT LIST, INFO and MEMORY.
  /** Whether the client is blocked in BLPOP, WAIT or another blocking command, or by CLIENT PAUSE. */
  readonly isBlocked: boolean;
  /**
   * Whether the client has an unanswered command such as BLPOP, which is either blocked or still being
   * replicated.
   */
  readonly mayWait: boolean;
  readonly isClosing: boolean;
  readonly memory: Readonly<HeldMemory>;
}

/** The node as seen by the handlers of local commands. */
export interface ServerContext {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly parts: ServerParts;
  readonly settings: Settings;
  readonly replicatedSettings: ReplicatedSettings;
  readonly memoryReport: MemoryReport;
  readonly engineSettings: EngineSettings;
  /** The limits that follow from this node's own memory, for what it does not replicate. */
  readonly ownLimits: ReplicatedLimits;
  readonly etcdDatabase: EtcdDatabase;
  readonly stats: Stats;
  readonly budget: MemoryBudget;
  readonly memory: MemoryLimits;
  /** The evictor for maxmemory. */
  readonly evictor: Evictor;
  readonly releaser: Releaser;
  readonly commandLogs: CommandLogs;
  readonly latency: LatencyMonitor;
  readonly loop: LoopWatch;
  readonly inputPool: BufferPool;
  readonly outputPool: BufferPool;
  readonly backups: Backups;
  readonly rdbExports: RdbExports;
  readonly migrationTargets: TargetPool;
  readonly watches: Watches;
  readonly watchMemory: WatchMemory;
  readonly access: AccessControl;
  readonly admission: Admission;
  readonly monitors: Monitors;
  readonly leaseHolders: LeaseHolders;
  readonly missingKeys: MissingKeys;
  readonly pause: ClientPause;
  readonly shutdown: Shutdown;
  readonly messages: PubSubHub;
  readonly tracking: Tracking;
  readonly clientMemory: ClientMemory;
  /** Undefined without `rename-command`. */
  readonly renamedCommands: RenamedCommands | undefined;
  /** The shards of the cluster; undefined for a node without a peer port. */
  readonly shards: Shards | undefined;
  /** Connected clients by id, in the order in which they connected. */
  readonly clients: ReadonlyMap<number, ClientContext>;
  /** A cached monotonic time in ms, refreshed every 100 ms. */
  readonly coarseMs: number;
  /** Changes with each applied entry and with traffic on the client ports. Undefined unless the node serves normally. */
  readonly activityCount: number | undefined;
  /** HOST:PORT where clients reach this node. */
  readonly address: string;
  readonly host: string;
  readonly port: number;
  readonly clientPort: ClientPort;
  readonly clusterClients: ClusterClients;
  /** The limit on `clients` that is in effect: `maxclients`, or fewer if memory is short. */
  readonly clientsMax: number;
  /** Set by the REST port. Removes one of its idle connections from `clients`, and returns false if there is none. */
  releaseIdleClient: (() => boolean) | undefined;

  /** Returns the total memory use in bytes: process baseline, store and client buffers. */
  usedBytes(): number;
  /** Brings `stats.keyReads` up to date. */
  collectKeyReads(): void;
  /**
   * Accepts a client like the Redis port does. Other front ends use this to get the same permissions and
   * limits for their clients.
   */
  accept(stream: Stream): StreamHandler & ClientContext;
  /** Counts a connection that exceeds the open file limit, and returns its error in RESP. */
  refuse(): string;
}

/** What the server needs from src/shards, which passes it to `Server.attachShards`. */
export interface Shards {
  readonly directory: ShardDirectory;
  readonly sharedState: SharedState;
  readonly controller: {
    /** Returns the shards that lack voters. Only the leader of shard 0 reports any. */
    voterShortages(): readonly VoterShortage[];
    /** Returns the machines whose read replicas have only part of the keys. Only the leader of shard 0 reports any. */
    partialReplicas(): readonly PartialReplica[];
    /** Records that an operator removes a member. Resolves with whether a rebalance has removed it already. */
    releaseMachine(machine: string): Promise<boolean>;
  };
  readonly rdbExports: {
    /** Finds a source of RDB data for each shard, in slot order. */
    probeAll(): Promise<readonly RdbSource[]>;
  };
  readonly idleTimes: {
    /** Whether other members of this shard may have read a key. */
    readonly hasPeers: boolean;
    /** Holds a command that needs their read times, and returns whether it did. */
    holds(client: HeldClient, state: ClientState, command: Command, args: Arguments): boolean;
  };
}

export interface BackupState {
  /** The Unix time of the last backup in ms; 0 if there is none or it is not known yet. */
  readonly lastMs: number;
  /** Whether the last attempt succeeded and no backup is overdue by more than one interval. */
  readonly isOk: boolean;
  /** Whether the oldest backups were deleted before their time. */
  readonly isWindowShort: boolean;
}

export interface ArchiveState {
  /** Whether the period that the backups should cover has a gap that no member's archive fills. */
  readonly isWindowShort: boolean;
  /** The time since the archive last contained every acknowledged write, or since startup if it has not yet. */
  readonly lagMs: number;
  /** False after a failed attempt, during a gap, and while the archive is overdue. */
  readonly isOk: boolean;
  /** How often since startup entries have left the log before they were archived. */
  readonly gaps: number;
  /** Why the last attempt to delete expired files failed, if it did. */
  readonly pruneError: string | undefined;
}

/** What this node knows about the health of each member, itself included. */
export interface HealthView {
  alarmsOf(id: string): readonly Alarm[];
  /** Whether this node has a working connection to the member. */
  isConnected(id: string): boolean;
  /** Whether another member's disk or CPU is too slow for a leader, or was recently. */
  isSlow(id: string): Promise<boolean>;
  readonly readings: Readings | undefined;
}

/** The measurements from which this node's early warnings follow. */
export interface Readings {
  /** The sustained latency of log writes, not counting the wait for the event loop. */
  readonly diskDelayMs: number;
  /** The sustained time that a write waits because the process gets too little CPU time. */
  readonly cpuDelayMs: number;
  /** Undefined without a data directory. */
  readonly diskSpace: DiskSpace | undefined;
  /** See `Replica.clockOffsetMs`. */
  readonly clockOffsetMs: number;
}

/** The server's dependencies on the rest of the node. */
export interface ServerParts {
  readonly replica: Replica;
  readonly clock: Clock;
  readonly net: Net;
  /** The disk that has `aclfile`. */
  readonly disk: Disk;
  /** Connects to the targets of MIGRATE. Defaults to the sockets of the operating system. */
  readonly dialer?: Dialer;
  readonly logger: Logger;
  /** Relays published messages to the other members; undefined for a node that cannot have any. */
  readonly relay: Relay | undefined;
  readonly nodeId: string;
  /** Id of the cluster; "" if there is none, or this node does not know it yet. */
  readonly clusterId: () => string;
  /** Whether the data directory was created without --cluster and --join. */
  readonly wasFoundedAlone?: boolean | undefined;
  /** Whether `etcd-database` is only the default for a new cluster, and this node has joined an existing one. */
  readonly ignoresEtcdDatabase?: () => boolean;
  /** Whether this node has joined an existing cluster, and had not received its data before this process started. */
  readonly isJoining?: () => boolean;
  /** The log index at which this node joined its cluster; undefined for a founder. */
  readonly joinedAt?: () => number | undefined;
  /**
   * The number of voters that must have a write before it is acknowledged, unless the client sets its own; 0
   * means a majority.
   */
  readonly writeQuorum: number;
  /** Redis' run ID: 40 random hexadecimal digits, generated at each start of the node. */
  readonly runId: string;
  readonly process: HostProcess;
  /** The state of scheduled backups; undefined if none are configured. */
  readonly scheduledBackups?: BackupState | undefined;
  readonly logArchive?: ArchiveState | undefined;
  /**
   * The health of all members; undefined for a server that is not part of a complete node, as in the
   * simulator.
   */
  readonly health?: HealthView | undefined;
  /** The certificates and TLS rejection counters; undefined if TLS is not configured. */
  readonly tls?: TlsInfo | undefined;
  /**
   * Validates the TLS settings in `values`, and returns the problem, if any. Undefined if TLS is not
   * configured.
   */
  readonly checkTls?: ((values: SettingValues) => string | undefined) | undefined;
  /** Called by SHUTDOWN. With `saves`, a node with a data directory takes a final snapshot. */
  readonly requestShutdown: (how: { readonly saves: boolean }) => void;
}

/** The handler of a local command, which the connection executes without the replication layer. */
export type LocalHandler = (client: ClientContext, args: Arguments, command: Command) => void;
