import type { Address } from "../base/address.ts";
import { KvorumError } from "../base/errors.ts";
import { limits } from "../base/limits.ts";
import { Engine } from "../engine/engine.ts";
import { PagePool } from "../engine/storage/memory/pages.ts";
import { engineVersionMax } from "../engine/version.ts";
import { DataDirectory } from "../log/directory/data-directory.ts";
import { isNewCopy, outdatedCopyText } from "../log/directory/identity.ts";
import { PeerBoots } from "../log/directory/peer-boots.ts";
import { writerIdOf } from "../log/snapshots/backup-name.ts";
import { LivenessThread } from "../peers/liveness/liveness-thread.ts";
import type { PeerNetwork, RequestHandler } from "../peers/network.ts";
import { stayAwake } from "../platform/awake.ts";
import { MemoryDisk } from "../platform/disk/disk-memory.ts";
import type { Logger } from "../platform/logger.ts";
import { type Platform, systemPlatform } from "../platform/platform.ts";
import { withTimeout } from "../platform/retry.ts";
import type { Config as RaftConfig } from "../raft/config.ts";
import type { MemberChanges, Replica } from "../replica/contract.ts";
import { DurableMember } from "../replica/durable-member.ts";
import { loading, unknownInTime } from "../replica/errors.ts";
import { MemoryReplica } from "../replica/memory.ts";
import type { LogHistory } from "../replica/snapshots/log-history.ts";
import { tickMs } from "../replica/tick.ts";
import type { ServerContext } from "../server/context.ts";
import { containerBytesOf } from "../server/memory/container.ts";
import { ClusterLink, type OpenPorts } from "./cluster-link.ts";
import { advertisedClientOf } from "./config.ts";
import type { HealthMonitor } from "./health/monitor.ts";
import type { Removal } from "./membership.ts";
import { becomeMemoryShard } from "./memory-shard.ts";
import type { NodeConfig } from "./node-config.ts";
import { logScripts } from "./script-log.ts";
import type { NodeTls } from "./tls.ts";
import { WriteTraces } from "./write-traces.ts";

/** The reason why a node stopped on its own. */
export interface Ending {
  readonly reason: string;
  /**
   * Whether the caller should restart the node with the same configuration. It will then load its data from
   * the leader.
   */
  readonly startsAgain: boolean;
  /** Set if the data directory no longer belongs to a member of its cluster, so that a restart cannot help. */
  readonly removal?: Removal;
}

/** The storage of a node: in memory, or in a data directory. */
export interface Storage {
  readonly replica: Replica;
  readonly network: PeerNetwork | undefined;
  /** Returns the applied log; undefined during startup and with --memory. */
  readonly history: () => LogHistory | undefined;
  /** Returns the cluster id, or "" if there is none or it is not known yet. */
  readonly clusterId: () => string;
  /** Returns the result of `writerIdOf`, which is final once there is a `history`. */
  readonly writerId: () => string;
  readonly wasFoundedAlone?: boolean;
  /** Whether the node is part of a cluster, as far as that is known before its log is read. */
  readonly hasOtherMembers?: boolean;
  /** Returns the log index at which the node joined an existing cluster, or undefined if it founded one. */
  readonly joinedAt: () => number | undefined;
  /** Whether the node had no data of a cluster when it started. */
  readonly isNew: boolean;
  /** Like `isNew`, but also true for a standalone node and after a restore. */
  readonly isFirstStart: boolean;
  /** Opens the peer port and resolves with its number. Advertises the client addresses to the other members. */
  listen(clientPort: number, others: OtherPorts): Promise<number | undefined>;
  /** Tells the other members that the client port has moved. */
  advertise(client: Address, clusterClient: Address | undefined): void;
  /** Returns whether this node has a connection to the member with this ID. */
  readonly reaches: (id: string) => boolean;
  /**
   * Returns the interface for membership and leadership changes; undefined during startup and with --memory.
   */
  readonly changes: () => MemberChanges | undefined;
  readonly awaitsEngineVersion: () => boolean;
  start(): Promise<void>;
  /** Leaves consensus immediately, and fails the pending commands. */
  abort(): void;
  /** Like `abort`, and also cancels the snapshots, so that `close` waits only for the log. */
  abandon(): void;
  /** Begins the shutdown. A leader transfers leadership, so that the others need not wait for an election. */
  handOver(): Promise<void>;
  close(saves: boolean): Promise<void>;
}

/** The addresses for clients of other protocols, if this node serves them. */
type OtherPorts = Pick<OpenPorts, "clusterClient" | "etcd" | "sentinel" | "http">;

interface StorageParts {
  readonly logger: Logger;
  readonly platform: Platform;
  readonly tls: NodeTls | undefined;
  readonly health: HealthMonitor;
  readonly answerShards: RequestHandler;
  readonly server: () => ServerContext;
  /** Stops the node for a reason of its own. */
  readonly endedBy: (ending: Ending) => void;
}

/** Opens the storage that the configuration asks for. Rejects with KvorumError if the data directory cannot be used. */
export async function openStorage(config: NodeConfig, parts: StorageParts): Promise<Storage> {
  // Keep the process alive: no socket is open yet, and the timer that retries a failed disk operation would not
  // prevent an exit.
  const awake = stayAwake();
  try {
    return config.memory ? inMemory(config, parts) : await durable(config, parts);
  } finally {
    awake.cancel();
  }
}

function inMemory(config: NodeConfig, { platform, logger, tls, answerShards }: StorageParts): Storage {
  const { random, clock } = platform;
  const hashKey = [random.uint32() | 0, random.uint32() | 0] as const;
  const engine = new Engine(hashKey, new PagePool(undefined, platform.process.heap?.allocate));
  logScripts(engine, logger);
  const replica = new MemoryReplica(engine, clock, config.place.engineVersionHold);
  const { memoryShards } = config.place;
  let clusterClient: Address | undefined;
  const network =
    memoryShards &&
    becomeMemoryShard(config, memoryShards, replica, {
      ...platform,
      ...tls?.members,
      logger,
      answerShards,
      clusterClient: () => clusterClient,
    });
  return {
    replica,
    network,
    clusterId: () => network?.self.cluster ?? "",
    joinedAt: () => undefined,
    history: () => undefined,
    writerId: () => config.id,
    isNew: true,
    isFirstStart: true,
    async listen(_clientPort, others) {
      clusterClient = others.clusterClient;
      return network?.open(config.peerListen);
    },
    advertise: () => {},
    reaches: () => true,
    changes: () => undefined,
    awaitsEngineVersion: () => false,
    start: async () => {},
    abort: () => {},
    abandon: () => {},
    handOver: async () => replica.beginShutdown(),
    async close() {
      await network?.close();
      await replica.close();
    },
  };
}

async function durable(
  config: NodeConfig,
  { logger, platform, tls, health, answerShards, endedBy, server }: StorageParts,
): Promise<Storage> {
  const { listed, join } = config.place;
  const { disk, clock, random } = platform;
  const directory = await DataDirectory.open({
    disk,
    directory: config.data,
    nodeId: config.id,
    ...(listed.size > 0 || join !== undefined ? { cluster: "unbound" } : {}),
    // An embedded node without a data directory would retain the files in memory.
    retention: disk instanceof MemoryDisk ? undefined : config.retention,
    clock,
    random,
    logger,
  });
  if (directory.identity.isOutdatedCopy) {
    await directory.close();
    throw new KvorumError("ERR", outdatedCopyText(config.data));
  }
  if (config.backups !== undefined && isNewCopy(directory.identity))
    logger.error(
      `${config.data} was copied or moved, so its backups start a new series, copy-${directory.identity.copyId}-*. It no longer prunes ${config.id}-* or other copy-*~${config.id}-* files in ${config.backups.directory} and its folder "log". If the directory was moved, delete them when you no longer need them; if it was copied, give it another backup-dir`,
    );
  const boots = await PeerBoots.open(directory.disk, config.data);
  const removed = (reason: string, removal: Removal): void =>
    endedBy({ reason, startsAgain: false, removal });
  const raft = raftConfigOf(config);
  // The liveness thread reports to the other members while a command blocks the main thread. It cannot use a
  // custom dialer of the embedding program and must not bypass one, so it is then disabled.
  const liveness =
    platform.dialer === systemPlatform.dialer
      ? new LivenessThread({
          heartbeatMs: raft.heartbeatTicks * tickMs,
          tls: tls?.memberTls,
          clock,
          logger,
        })
      : undefined;
  const link = new ClusterLink(config.place, {
    ...platform,
    ...tls?.members,
    liveness,
    directory,
    boots,
    logger,
    health,
    answerShards,
    removed,
    server,
  });
  const engine = new Engine(
    directory.identity.hashKey,
    new PagePool(undefined, platform.process.heap?.allocate),
  );
  const traces =
    config.otlpEndpoint === ""
      ? undefined
      : new WriteTraces(config.otlpEndpoint, { clock, random, logger, nodeId: config.id });
  const durable: DurableMember = new DurableMember(engine, directory, clock, logger, {
    fsync: config.fsync,
    snapshotLogBytes: config.snapshotLogBytes,
    isArchived: config.backups?.logEveryMs !== undefined,
    writeTimeoutMs: config.writeTimeoutMs,
    writeQuorum: config.writeQuorum,
    stateCheckIntervalMs: config.stateCheckIntervalMs ?? 0,
    writeTracer: traces,
    containerBytes: containerBytesOf(config.server, platform.process),
    ...(config.server.redirect === "moved" && {
      leaderWaitMs: leaderWaitElections * config.electionTimeoutMs,
    }),
    cluster: {
      peers: link.network,
      bind: () => link.bind(),
      memberReplaced: () => link.serve(durable.member),
      startAgain: () =>
        endedBy({
          reason: "the master has lost log entries that this replica has: a full resynchronization is needed",
          startsAgain: true,
        }),
      exit: (reason) => endedBy({ reason, startsAgain: false }),
      raft,
    },
  });
  const wasFoundedAlone = !directory.identity.isUnbound && directory.identity.founders === undefined;
  const abort = (): void => durable.replica.member?.fail(loading, unknownInTime);
  return {
    replica: durable.replica,
    network: link.network,
    history: () => durable.history,
    clusterId: () => (directory.identity.isUnbound ? "" : directory.identity.clusterId),
    writerId: () => writerIdOf(config.id, directory.identity),
    wasFoundedAlone,
    hasOtherMembers:
      !wasFoundedAlone || (directory.snapshots.newest()?.configuration?.members.length ?? 1) > 1,
    isNew: directory.identity.isUnbound === true,
    isFirstStart: directory.identity.isUnbound === true || directory.identity.boot === 1,
    joinedAt: () => directory.identity.joinedAt,
    listen: (clientPort, others) => listen(link, config, clientPort, others),
    advertise: (client, clusterClient) => link.moveClientAddress(client, clusterClient),
    reaches: (id) => link.network.isUp(id),
    changes: () => link.changes,
    awaitsEngineVersion() {
      const members = durable.replica.status?.configuration.members ?? [];
      const { network } = link;
      const bounds = members.flatMap(({ id }) => [
        network.engineVersionOf(id),
        network.engineVersionHoldOf(id),
      ]);
      return engine.version < Math.min(engineVersionMax, ...bounds.filter((bound) => bound !== undefined));
    },
    abort,
    abandon() {
      abort();
      if (durable.history === undefined) return;
      const { snapshotter } = durable.runner;
      snapshotter.refusal = "the node is stopping";
      void snapshotter.abort(snapshotter.refusal);
    },
    async start() {
      await durable.start();
      // Enable `redis.log` output only after recovery, so that replayed scripts do not log their lines again.
      logScripts(engine, logger);
      link.serve(durable.member);
    },
    async handOver() {
      durable.replica.member?.beginShutdown();
      if (!durable.replica.leads) return;
      // A failed transfer is ignored, because the other members then hold an election.
      await withTimeout(clock, limits.handOverMsMax, durable.member.transferLeadership()).catch(() => {});
    },
    async close(saves) {
      traces?.close();
      await link.close();
      await durable.close(saves);
    },
  };
}

async function listen(
  place: ClusterLink,
  config: NodeConfig,
  port: number,
  others: OtherPorts,
): Promise<number> {
  const { peerListen, announce, peerAnnounce } = config;
  const ports = await openPeerPorts(place, config);
  const client = advertisedClientOf(config, port);
  const peers = ports.map((peerPort) => ({ host: announce?.host ?? peerListen.host, port: peerPort }));
  place.setAddresses({ client, ...others, peers: peerAnnounce === undefined ? peers : [peerAnnounce] });
  return ports[0]!;
}

/**
 * Opens the peer port and, if it is free, the default peer port of earlier releases. Returns the open ports.
 * One is enough, because only open ports are advertised.
 */
async function openPeerPorts({ network }: ClusterLink, config: NodeConfig): Promise<number[]> {
  const { peerListen, formerPeerPort } = config;
  if (formerPeerPort === undefined) return [await network.open(peerListen)];
  const former = { host: peerListen.host, port: formerPeerPort };
  const opened = await Promise.allSettled([network.open(peerListen), network.open(former)]);
  const ports = opened.flatMap((one) => (one.status === "fulfilled" ? [one.value] : []));
  if (ports.length === 0) throw (opened[0] as PromiseRejectedResult).reason;
  return ports;
}

/**
 * How long a command waits for a leader with `redirect: moved`, in multiples of `election-timeout` (twice the
 * longest randomized timeout). These clients find the leader themselves, so they should get CLUSTERDOWN soon,
 * but not before an election can finish: node-redis passes the error straight to its caller, while ioredis
 * retries every 100 ms.
 */
const leaderWaitElections = 4;

/** Derives Raft's timeouts, in ticks of 10 ms, from the election timeout. */
function raftConfigOf({
  electionTimeoutMs,
}: NodeConfig): Partial<RaftConfig> & Pick<RaftConfig, "heartbeatTicks"> {
  const electionTicksMin = Math.round(electionTimeoutMs / 10);
  return {
    electionTicksMin,
    electionTicksMax: 2 * electionTicksMin,
    // Members often share a disk, and a single slow sync is no reason for an election.
    diskStallTicks: 2 * electionTicksMin,
    heartbeatTicks: Math.max(1, Math.round(electionTicksMin / 10)),
    checkQuorumTicks: Math.max(2, Math.round(electionTicksMin * 0.8)),
  };
}
