import { formatAddress, parseAddressOrPath } from "../base/address.ts";
import { KvorumError } from "../base/errors.ts";
import type { Alarm } from "../base/health.ts";
import { type DatabaseUsage, usageFromFields } from "../base/memory/database-usage.ts";
import type { KvClient } from "../client/api/client.ts";
import { KvClientError } from "../client/errors.ts";
import { nameOf } from "../client/options/options.ts";
import { type Reply, ReplyError } from "../protocol/reply.ts";
import { homeShard, type ShardInfo } from "../protocol/shard-map.ts";
import { dial, type ServerConnection } from "./server-connection.ts";
import type { Target } from "./target.ts";

/** A member's replication lag relative to the leader's log. */
export interface MemberLag {
  readonly entries: number;
  readonly bytes: number;
  readonly ms: number;
}

/** What a member reports about itself. */
export interface NodeReport {
  readonly role: string;
  /** "ok", or why the member refuses some commands. */
  readonly state: string;
  /** Why the member is not ready; absent if it is, or if its release does not report that. */
  readonly notReady?: string;
  readonly version: string;
  readonly term: number;
  readonly commit: number;
  readonly applied: number;
  readonly last: number;
  readonly disk: string;
  readonly fsync: string;
  readonly logBytes: number;
  readonly dataBytes: number;
  /** The earliest time that can be recovered from its data directory, in Unix ms; absent if it reports none. */
  readonly recoverableFromMs?: number;
  /** The engine version of its data. */
  readonly engineVersion?: number;
  /** Its `engine-version-max`, if that is below the engine version of its release. */
  readonly engineVersionMax?: number;
  /** Absent if its release does not report them. */
  readonly databases?: readonly DatabaseUsage[];
}

export interface MemberStatus {
  readonly id: string;
  readonly kind: "voter" | "learner";
  /** The member's client address as HOST:PORT, or "" if unknown. */
  readonly address: string;
  /** Whether the member was added with `kvorum member add` but has not joined yet. */
  readonly isAwaited: boolean;
  /** The number of the split for which this learner copies the data. Its state does not affect the health. */
  readonly split?: number;
  /**
   * The replication lag as reported by the leader. Absent for the leader itself, and while there is no
   * leader.
   */
  readonly lag?: MemberLag;
  /** Milliseconds since the leader last heard from the member. */
  readonly heardMs?: number;
  /**
   * Whether the leader (or, without one, the best informed member) is connected to the member. Older
   * releases do not report this.
   */
  readonly isConnected?: boolean;
  /**
   * The member's alarms. If it is unreachable, these are the alarms that it has reported to other members.
   */
  readonly alarms: readonly Alarm[];
  readonly report?: NodeReport;
  /** Why the member sent no report. */
  readonly problem?: string;
}

export interface ClusterStatus {
  /** Identifies the cluster and its backups. Absent for a node that has no data directory or has not joined yet. */
  readonly clusterId?: string;
  /** The leader's ID. Empty while no leader is known. */
  readonly leader: string;
  readonly term: number;
  /** The write quorum W: the number of voters that must store a write before it is acknowledged. */
  readonly writeQuorum: number;
  readonly members: readonly MemberStatus[];
  /** Present if the members are one of several shards. */
  readonly sharding?: Sharding;
}

interface Sharding {
  readonly clusterId: string;
  /** The number of the members' shard. */
  readonly own: number;
  readonly map: readonly ShardInfo[];
}

interface StatusReply extends NodeReport {
  readonly id: string;
  readonly clusterId: string;
  readonly client: string;
  readonly leader: string;
  readonly writeQuorum: number;
  readonly alarms: readonly Alarm[];
  readonly members: readonly Fields[];
  readonly sharding: Sharding | undefined;
}

type Fields = Readonly<Record<string, unknown>>;

/** The timeout for each member's status reply. It is short because a reachable member replies immediately. */
const memberMs = 1_500;
const firstMs = 5_000;

/**
 * Collects the cluster status: the member list and the replication lag from the leader, or else from the best
 * informed member, and each member's own report. Rejects if no node replies.
 */
export async function clusterStatus(target: Target): Promise<ClusterStatus> {
  const line = await dial(target, { callMs: firstMs });
  try {
    const first = answerTo(await line.call(status), line.address);
    const survey = new StatusCollector(line, first);
    // With NAT, a member may be reachable only at an address that the user supplied.
    await Promise.all(target.addresses.map((address) => survey.askAt(formatAddress(address))));
    return await survey.result();
  } finally {
    // Closing in order would wait for the connection attempts to hung members.
    line.destroy("the status is complete");
  }
}

const status = ["KVORUM", "STATUS"];

/** Queries each member once and collects the status replies. */
class StatusCollector {
  readonly #client: KvClient;
  readonly #failures: ReadonlyMap<string, Error>;
  readonly #first: StatusReply;
  /** Status replies by member ID. */
  readonly #known: Map<string, StatusReply>;
  /** The address at which each member replied, by member ID. */
  readonly #addresses: Map<string, string>;
  /** Queries by address, so that no address is queried twice. */
  readonly #asked = new Map<string, Promise<StatusReply | string>>();

  constructor({ client, failures, address }: ServerConnection, first: StatusReply) {
    this.#client = client;
    this.#failures = failures;
    this.#first = first;
    this.#known = new Map([[first.id, first]]);
    this.#addresses = new Map([[first.id, address]]);
    this.#asked.set(address, Promise.resolve(first));
  }

  async result(): Promise<ClusterStatus> {
    let answer = this.#bestInformed;
    let members = await this.#members(answer);
    // A better informed member may list further ones. Each round queries new addresses, or is the last.
    while (answer !== this.#bestInformed) {
      answer = this.#bestInformed;
      members = await this.#members(answer);
    }
    // Query again, because the first reply may show a member that has just failed as healthy.
    if (members.some(({ report, isAwaited }) => !report && !isAwaited)) {
      await Promise.all([...this.#addresses.values()].map((address) => this.#ask(address)));
      answer = this.#bestInformed;
      members = await this.#members(answer);
    }
    const { term, writeQuorum, sharding, clusterId } = answer;
    return {
      // A node without a member list is either an in-memory node, which is its own leader, or has not joined
      // its cluster yet.
      leader: answer.leader || (answer.members.length === 0 && answer.state === "ok" ? answer.id : ""),
      term,
      writeQuorum,
      members,
      ...(clusterId !== "" && { clusterId }),
      ...(sharding && { sharding }),
    };
  }

  /** The reply that describes the cluster best. It does not depend on the order in which the members were queried. */
  get #bestInformed(): StatusReply {
    const rank = ({ id, leader, term, last, members }: StatusReply): number[] => [
      Number(members.length > 0),
      // A member that is cut off can have a higher term than the leader.
      Number(leader !== ""),
      term,
      Number(leader === id),
      last,
    ];
    const compare = (a: StatusReply, b: StatusReply): number =>
      rank(b)
        .map((value, i) => value - rank(a)[i]!)
        .find(Boolean) ?? a.id.localeCompare(b.id);
    return [...this.#known.values()].sort(compare)[0]!;
  }

  /** Whether a node may be in the Raft group of the first one. A node that is loading does not know its shard. */
  #isRelated({ clusterId, sharding, members }: StatusReply): boolean {
    const own = [...this.#known.values()].find((known) => known.members.length > 0) ?? this.#first;
    const isUnjoined = own.clusterId === "" && own.state !== "ok";
    if (clusterId !== own.clusterId || clusterId === "") return isUnjoined && clusterId !== "";
    const isLoading = members.length === 0 || own.members.length === 0;
    return isLoading || (sharding?.own ?? homeShard) === (own.sharding?.own ?? homeShard);
  }

  #members({ id, members }: StatusReply): Promise<MemberStatus[]> {
    const rows = members.length > 0 ? members : [{ id, kind: "voter" }];
    return Promise.all(rows.map((row) => this.#member(row)));
  }

  async #member(row: Fields): Promise<MemberStatus> {
    const id = String(row.id);
    const isAwaited = row.awaited === 1;
    const client = String(row.client ?? "");
    const response = isAwaited ? "has not joined yet" : (this.#known.get(id) ?? (await this.askAt(client)));
    const address = client === "" && typeof response !== "string" ? response.client : client;
    return {
      id,
      kind: row.kind === "voter" ? "voter" : "learner",
      address,
      isAwaited,
      ...(typeof row.split === "number" && { split: row.split }),
      ...(typeof row.lag_entries === "number" && {
        lag: { entries: row.lag_entries, bytes: Number(row.lag_bytes), ms: Number(row.lag_ms) },
      }),
      ...(typeof row.heard_ms === "number" && { heardMs: row.heard_ms }),
      ...(row.connected !== undefined && { isConnected: row.connected === 1 }),
      alarms: typeof response === "string" ? ((row.alarms as Alarm[] | undefined) ?? []) : response.alarms,
      ...(typeof response === "string" ? { problem: response } : { report: reportOf(response) }),
    };
  }

  /** Resolves with the status of the node at an address, or with an error message. */
  askAt(node: string): Promise<StatusReply | string> {
    const asked = this.#asked.get(node) ?? this.#ask(node);
    this.#asked.set(node, asked);
    return asked;
  }

  async #ask(node: string): Promise<StatusReply | string> {
    const address = parseAddressOrPath(node);
    if (address === undefined) return "its address is not known";
    try {
      using lease = await this.#client.acquire({ node, timeout: memberMs });
      const answer = answerTo(await lease.send(status, { as: "bytes", timeout: memberMs }), node);
      if (this.#isRelated(answer)) {
        this.#known.set(answer.id, answer);
        this.#addresses.set(answer.id, node);
      }
      return answer;
    } catch (error) {
      const failure = this.#failures.get(nameOf(address)) ?? (error as Error);
      if (failure instanceof KvClientError && failure.code === "TIMEOUT") return `${node} does not answer`;
      return failure.message.replace(/;.*$/, "");
    }
  }
}

function answerTo(reply: Reply, address: string): StatusReply {
  if (!(reply instanceof ReplyError)) return answerOf(plain(reply) as Fields);
  if (!/^ERR unknown command/i.test(reply.message)) throw new KvorumError("ERR", reply.message);
  throw new KvorumError("ERR", `${address} is not kvorum, or an older release`);
}

function answerOf(fields: Fields): StatusReply {
  const text = (name: string): string => String(fields[name] ?? "");
  const number = (name: string): number => Number(fields[name] ?? 0);
  return {
    id: text("id"),
    clusterId: text("cluster"),
    client: text("client"),
    leader: text("leader"),
    role: text("role"),
    state: text("state"),
    notReady: text("not_ready"),
    version: text("version"),
    disk: text("disk"),
    fsync: text("fsync"),
    term: number("term"),
    commit: number("commit"),
    applied: number("applied"),
    last: number("last"),
    logBytes: number("log_bytes"),
    dataBytes: number("data_bytes"),
    recoverableFromMs: number("recoverable_from_ms"),
    engineVersion: number("engine_version"),
    engineVersionMax: number("engine_version_max"),
    ...(Array.isArray(fields.databases) && { databases: fields.databases.map(usageFromFields) }),
    writeQuorum: number("write_quorum"),
    alarms: (fields.alarms as Alarm[] | undefined) ?? [],
    members: fields.members as readonly Fields[],
    sharding:
      fields.shards === undefined
        ? undefined
        : { clusterId: text("cluster"), own: number("shard"), map: JSON.parse(text("shards")) },
  };
}

function reportOf(answer: StatusReply): NodeReport {
  const { role, state, version, term, commit, applied, last, disk, fsync, logBytes, dataBytes, notReady } =
    answer;
  return {
    role,
    state,
    version,
    term,
    commit,
    applied,
    last,
    disk,
    fsync,
    logBytes,
    dataBytes,
    ...(answer.databases && { databases: answer.databases }),
    ...(notReady && { notReady }),
    ...(answer.engineVersion && { engineVersion: answer.engineVersion }),
    ...(answer.engineVersionMax && { engineVersionMax: answer.engineVersionMax }),
    ...(answer.recoverableFromMs && { recoverableFromMs: answer.recoverableFromMs }),
  };
}

/** Converts a reply to plain JavaScript data: maps become objects, Buffers strings, and bigints numbers. */
function plain(reply: Reply): unknown {
  if (Buffer.isBuffer(reply)) return reply.toString();
  if (Array.isArray(reply)) return reply.map(plain);
  if (reply instanceof Map)
    return Object.fromEntries([...reply].map(([key, value]) => [String(plain(key)), plain(value)]));
  return typeof reply === "bigint" ? Number(reply) : reply;
}
