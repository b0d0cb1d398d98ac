import { formatAddress } from "../base/address.ts";
import { version } from "../base/version.ts";
import { decodeMemberMetadata } from "../peers/member-metadata.ts";
import type { Timer } from "../platform/clock.ts";
import { ownKeyCount } from "../replica/own-keys.ts";
import { roleOf } from "../server/cluster/node-status.ts";
import { unreadiness } from "../server/cluster/readiness.ts";
import { type MemberInfo, type Topology, topologyOf } from "../server/cluster/topology.ts";
import type { ServerContext } from "../server/context.ts";
import { databaseUsageOf } from "../server/stats/totals.ts";
import { userLabel } from "../server/stats/user-stats.ts";
import type { ClusterInfo, Layout, MemberDetails, NodeMetrics, Overview } from "./api.ts";
import { indexesFor } from "./indexes.ts";
import { Journal } from "./journal.ts";
import { Samples } from "./samples.ts";
import { ShardObserver } from "./shard-observer.ts";

/** Collects the current state and recent history of the node and its cluster for the dashboard. */
export class Observer {
  readonly #server: ServerContext;
  readonly #samples: Samples;
  readonly #journal: Journal;
  readonly #shards: ShardObserver;
  readonly #timers: readonly Timer[];

  constructor(server: ServerContext) {
    this.#server = server;
    this.#samples = new Samples(server);
    this.#journal = new Journal(server);
    this.#shards = new ShardObserver(server);
    this.#timers = [
      server.clock.every(100, () => this.#journal.poll()),
      server.clock.every(1_000, () => {
        this.#samples.take();
        this.#journal.pollRejections();
      }),
    ];
  }

  close(): void {
    for (const timer of this.#timers) timer.cancel();
  }

  /** Returns the members and shards, without their metrics. */
  layout(): Layout {
    const server = this.#server;
    const { term, leader, members } = clusterOf(server);
    const sharding = this.#shards.current();
    return {
      id: server.parts.nodeId,
      role: roleOf(server) as Layout["role"],
      databases: server.engineSettings.databases,
      cluster: {
        term,
        ...(leader !== undefined && { leader }),
        members: members.map(({ id, http, isAwaited }) => ({ id, isAwaited, ...(http && { http }) })),
      },
      ...(sharding && {
        sharding: {
          own: sharding.own,
          isForwarding: sharding.isForwarding,
          shards: sharding.shards.map(({ shard, members }) => ({ shard, members })),
        },
      }),
    };
  }

  /**
   * Returns the current state as `user` may see it, the samples newer than `sinceMs`, and the events numbered higher than
   * `sinceEvent`.
   */
  overview(user: string, sinceMs: number, sinceEvent: number): Overview {
    const server = this.#server;
    const { events } = this.#journal;
    const sharding = this.#shards.current();
    return {
      nowMs: server.clock.wallMs(),
      id: server.parts.nodeId,
      version,
      startedMs: server.stats.startedWallMs,
      role: roleOf(server) as Overview["role"],
      trouble: unreadiness(server),
      alarms: server.parts.health?.alarmsOf(server.parts.nodeId) ?? [],
      cluster: clusterOf(server),
      ...(sharding && { sharding }),
      databases: server.engineSettings.databases,
      ...indexesFor(server, user),
      databaseUsage: databaseUsageOf(server),
      userUsage: server.stats.users.all.map(([name, { calls, spentMs }]) => ({
        name: userLabel(name),
        commands: calls,
        cpuMs: spentMs,
      })),
      figures: nodeMetricsOf(server),
      samples: this.#samples.since(sinceMs),
      lastEvent: events.last,
      events: events.since(sinceEvent),
    };
  }
}

function clusterOf(server: ServerContext): ClusterInfo {
  const { replica, parts, settings } = server;
  const topology = topologyOf(server);
  const leader = topology?.leader?.id;
  return {
    id: parts.clusterId(),
    term: topology?.term ?? 0,
    ...(leader !== undefined && { leader }),
    writeQuorum: replica.administration?.writeQuorum ?? 1,
    readMode: settings.readMode,
    readQuorum: settings.readQuorum,
    isDurable: replica.persistence !== undefined,
    members: topology?.members.map((member) => memberOf(server, topology, member)) ?? [],
  };
}

function memberOf(server: ServerContext, topology: Topology, member: MemberInfo): MemberDetails {
  const { id, isVoter, client, http, silentMs } = member;
  // A new leader counts the silence of a member from its election, so only a response shows that the member is up.
  const link = member.link === "online" && member.index === 0 ? "lost" : member.link;
  const { administration, status } = server.replica;
  const { about = "" } = status?.configuration.members.find((one) => one.id === id) ?? {};
  const lag = administration?.lags.get(id);
  const { health } = server.parts;
  const hasLinkState = topology.leader === topology.self && member !== topology.self;
  return {
    id,
    isVoter,
    isAwaited: decodeMemberMetadata(about)?.incarnation === "",
    ...(client && { client: formatAddress(client) }),
    ...(http && { http: formatAddress(http) }),
    ...(health && { isConnected: health.isConnected(id), alarms: health.alarmsOf(id) }),
    ...(hasLinkState && { link, silentMs }),
    ...(lag && { lagEntries: lag.entries, lagBytes: lag.bytes, lagMs: lag.ms }),
  };
}

function nodeMetricsOf(server: ServerContext): NodeMetrics {
  const { replica, settings, clients } = server;
  const { status, store, persistence } = replica;
  return {
    commitIndex: status?.commitIndex ?? store.revision,
    appliedIndex: replica.appliedIndex ?? store.revision,
    lastIndex: status?.lastIndex ?? store.revision,
    keys: ownKeyCount(replica),
    dataBytes: server.budget.assess().dataBytes,
    usedBytes: server.usedBytes(),
    usedBytesMax:
      settings.maxmemoryBytes === 0 ? 0 : settings.maxmemoryBytes + server.budget.assess().etcdBytes,
    clients: clients.size,
    clientsMax: server.clientsMax,
    logBytes: persistence?.logBytes ?? 0,
    disk: persistence?.diskState ?? "none",
    snapshotMs: persistence?.lastSaveMs ?? 0,
  };
}
