import { type Address, formatAddress, parseAddress } from "../../base/address.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import { isShardLocation, type ShardLocation } from "../../protocol/shard-map.ts";

/** What one node reports about the cluster. */
export interface Report {
  /** The ID of the reporting node. */
  readonly id: string;
  /** The cluster ID, or "" if the node does not know it. */
  readonly cluster: string;
  readonly term: number;
  /** The leader's ID, or undefined if the node knows no leader. */
  readonly leaderId: string | undefined;
  readonly members: readonly { readonly id: string; readonly client: Address | undefined }[];
  /** In a sharded cluster, the node's shard, and all shards that it knows, sorted by first slot. */
  readonly shard?: number;
  readonly shards?: readonly ShardLocation[];
  /** The shards that the node knows to have been merged into others, possibly including its own. */
  readonly merged?: readonly number[];
  /** Set on a port for Redis Cluster clients: the node's port for all others. */
  readonly plainPort?: number;
  /** Set if the node runs with `redirect moved`. */
  readonly redirects?: true;
  /** Set if an older member denies the user its status: whether commands such as SCAN cover all keys at this node. */
  readonly coverage?: "complete" | "partial";
}

/** Asks for the part of a node's status that needs no permission. It also subscribes to topology pushes. */
export const topologyQuery: readonly RequestArgument[] = ["HELLO", 3, "TOPOLOGY"];

/** Fetches a node's status. Members of 0.6.0 have only KVORUM STATUS. */
export async function statusFrom(ask: (words: readonly RequestArgument[]) => Promise<Reply>): Promise<Reply> {
  const topology = await ask(topologyQuery);
  return topology instanceof Map && topology.has("members") ? topology : ask(["KVORUM", "STATUS", "NOTIFY"]);
}

/** Parses the result of `statusFrom`. Returns undefined if it has an unexpected shape. */
export function reportIn(reply: Reply): Report | undefined {
  if (!(reply instanceof Map)) return undefined;
  const id = textIn(reply, "id");
  const listed = reply.get("members");
  const members = (Array.isArray(listed) ? listed : []).filter(isServing);
  // A node started with --memory reports no members and is its own leader.
  const isAlone = members.length === 0 && reply.get("role") === "leader";
  return {
    id,
    cluster: textIn(reply, "cluster"),
    term: Number(reply.get("term") ?? 0),
    leaderId: isAlone ? id : textIn(reply, "leader") || undefined,
    members: isAlone
      ? [{ id, client: undefined }]
      : members.map((one) => ({ id: textIn(one, "id"), client: parseAddress(textIn(one, "client")) })),
    ...shardsIn(reply),
    ...(reply.has("merged") && { merged: textIn(reply, "merged").split(",").map(Number) }),
    ...(reply.has("plain_port") && { plainPort: Number(reply.get("plain_port")) }),
    ...(reply.get("redirect") === "moved" && { redirects: true }),
  };
}

/** Whether an entry of `members` is a node for clients. The learners of a split are about to leave the shard. */
function isServing(member: Reply): member is Map<Reply, Reply> {
  return member instanceof Map && !member.has("split");
}

function shardsIn(status: ReadonlyMap<Reply, Reply>): Pick<Report, "shard" | "shards"> {
  if (!status.has("shards")) return {};
  const shard = Number(status.get("shard"));
  try {
    const shards = (JSON.parse(textIn(status, "shards")) as unknown[]).filter(isShardLocation);
    return shards.length > 0 ? { shard, shards } : {};
  } catch {
    return {};
  }
}

/**
 * Whether the server does not support or does not permit KVORUM STATUS. It is then treated as a standalone
 * server.
 */
export function lacksStatusCommand(reply: Reply): boolean {
  return reply instanceof ReplyError && /^(?:ERR unknown|NOPERM)/i.test(reply.message);
}

function textIn(map: ReadonlyMap<Reply, Reply>, name: string): string {
  const value = map.get(name);
  return typeof value === "string" ? value : "";
}

/** The members and the leader, with the addresses at which this client reaches them. */
export interface View {
  readonly cluster: string;
  readonly term: number;
  readonly leaderId: string | undefined;
  readonly leader: string | undefined;
  /** The "HOST:PORT" of each member, by member ID. */
  readonly members: ReadonlyMap<string, string>;
}

export const noView: View = {
  cluster: "",
  term: 0,
  leaderId: undefined,
  leader: undefined,
  members: new Map(),
};

/**
 * The client's view of the cluster, built from node reports. A report with a lower term never replaces one
 * with a higher term, because a partitioned node may still believe in an old leader. If a new cluster is
 * bootstrapped at the same addresses, terms restart and the old view is discarded.
 */
export class Topology {
  view: View = noView;
  readonly #translate: (address: string) => string;
  /**
   * Seed addresses from the options, by the ID of the node that responded there. They are preferred because
   * they are known to be reachable.
   */
  readonly #given = new Map<string, string>();
  /** Seed addresses that have led to both a member and another node in this term, by the ID of that member. */
  readonly #loadBalancers = new Map<string, string>();
  readonly seeds: Set<string>;
  /** Member IDs, keyed by the client addresses that the servers advertise. */
  #idsByAddress: ReadonlyMap<string, string> = new Map();

  constructor(seeds: readonly string[], translate: (address: string) => string) {
    this.seeds = new Set(seeds);
    this.#translate = translate;
  }

  /**
   * Processes a report from the node at `from`, and returns whether the leader or the members changed. If
   * `isLeaderReachable` is set, a report with a different cluster ID is ignored unless it comes from the
   * known leader's address.
   */
  learn(report: Report, from: string, isLeaderReachable: boolean = false): boolean {
    const isOther = report.cluster !== "" && this.view.cluster !== "" && report.cluster !== this.view.cluster;
    if (isOther && isLeaderReachable && from !== this.view.leader) return false;
    if (isOther) this.#given.clear();
    const { view } = this;
    if (isOther || report.term > view.term) this.#loadBalancers.clear();
    const isDirect = this.#loadBalancers.get(report.id) !== from;
    if (isDirect && this.seeds.has(from) && report.id !== "") this.#given.set(report.id, from);
    if (!isOther && report.term < view.term) return false;
    // The reporting node does not know this term's leader yet. Keep the current view.
    if (!isOther && report.term === view.term && report.leaderId === undefined) return false;
    this.#forgetReplacedSeeds(report, from);
    const members = new Map<string, string>();
    for (const { id, client } of report.members) {
      const address = this.#given.get(id) ?? (isDirect && id === report.id ? from : this.#reached(client));
      if (address !== undefined) members.set(id, address);
    }
    this.#idsByAddress = new Map(
      report.members.flatMap(({ id, client }) => (client ? [[formatAddress(client), id]] : [])),
    );
    const leader = report.leaderId === undefined ? undefined : members.get(report.leaderId);
    const cluster = report.cluster || view.cluster;
    this.view = { cluster, term: report.term, leaderId: report.leaderId, leader, members };
    return leader !== view.leader || !sameMembers(members, view.members);
  }

  /**
   * Translates the leader address in a MOVED or NOT_LEADER error to the address that this client should use.
   * Returns undefined if there is none.
   */
  hinted(address: Address): string | undefined {
    return this.#given.get(this.#idsByAddress.get(formatAddress(address)) ?? "") ?? this.#reached(address);
  }

  /**
   * Processes a redirect from the node at `from`, and returns whether the view changed. No member redirects to
   * itself. So if the target has responded at `from` before, that is a load balancer, and the target is reached
   * at its advertised address instead.
   */
  redirected(target: Address, from: string): boolean {
    const id = this.#idsByAddress.get(formatAddress(target)) ?? "";
    const direct = this.#reached(target);
    if (this.#given.get(id) !== from || direct === undefined || direct === from) return false;
    this.#given.delete(id);
    this.#loadBalancers.set(id, from);
    const members = new Map(this.view.members).set(id, direct);
    this.view = { ...this.view, members, leader: members.get(this.view.leaderId ?? "") };
    return true;
  }

  /** Stops using the seed of a member that has left or moved, because its ID may now belong to another machine. */
  #forgetReplacedSeeds({ members }: Report, from: string): void {
    for (const [address, id] of this.#idsByAddress) {
      const client = members.find((member) => member.id === id)?.client;
      if (this.#given.get(id) !== from && (client && formatAddress(client)) !== address)
        this.#given.delete(id);
    }
  }

  #reached(address: Address | undefined): string | undefined {
    if (address === undefined) return undefined;
    const reached = this.#translate(formatAddress(address));
    return parseAddress(reached) === undefined ? undefined : reached;
  }
}

function sameMembers(a: ReadonlyMap<string, string>, b: ReadonlyMap<string, string>): boolean {
  return a.size === b.size && [...a].every(([id, address]) => b.get(id) === address);
}
