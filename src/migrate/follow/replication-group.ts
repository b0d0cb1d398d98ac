import { formatAddress } from "../../base/address.ts";
import { KvorumError } from "../../base/errors.ts";
import { databasesIn, infoField, isKvorumIn, primaryIn, replicasIn } from "../redis/info.ts";
import type { Login } from "../redis/redis-nodes.ts";
import { NodeProbe } from "./node-probe.ts";

/** A replica acknowledges every second. After this lag, it may be on the other side of a network partition. */
const lagSecondsMax = 3;

/**
 * A Redis primary and its replicas. A replaced primary reports that role until it is reconfigured, so only the
 * replicas can show whether it is current.
 */
export class ReplicationGroup {
  readonly #login: Login;
  readonly #nodes = new Map<string, NodeProbe>();
  #primary: NodeProbe;
  #runId: string | undefined;
  /** The replication IDs of the primaries so far. Empty until the first primary is found. */
  readonly #history = new Set<string | undefined>();
  /** The replicas of the current primary, including those that left and were not replaced. */
  readonly #replicas = new Set<NodeProbe>();
  #replicaCount = 0;

  /** `address` is that of a primary, a replica or a Sentinel. */
  constructor(address: string, login: Login) {
    this.#login = login;
    this.#primary = this.#nodeAt(address);
  }

  get primary(): string {
    return this.#primary.address;
  }

  /** The primary's replication offset. */
  get offset(): number {
    return Number(infoField(this.#primary.info, "master_repl_offset"));
  }

  /** The replicas whose state cannot be read, although they may be running. */
  get unknownReplicas(): NodeProbe[] {
    return [...this.#replicas].filter(({ info, isStopped }) => info === "" && !isStopped);
  }

  /** Why `primary` may not be the node that the application uses, or "". */
  get doubt(): string {
    const { address, info, problem } = this.#primary;
    if (info === "") return `the role of ${address} is unknown (${problem})`;
    if (!isPrimary(info)) return `${address} is a replica`;
    for (const node of this.#nodes.values())
      if (
        isPrimary(node.info) &&
        infoField(node.info, "run_id") !== this.#runId &&
        databasesIn([node.info]).size > 0
      )
        return `${address} and ${node.address} are both primaries`;
    const connected = replicasIn(info).filter(({ isOnline, lag }) => !isOnline || lag <= lagSecondsMax);
    const lost = this.unknownReplicas.find(
      (node) => !connected.some((each) => each.address === node.address),
    );
    if (lost === undefined) return "";
    return `the replica ${lost.address} has left ${address} and may have been promoted (${lost.problem})`;
  }

  /** Returns the address of a connected replica that has not reached `offset`. */
  replicaBefore(offset: number): string | undefined {
    return replicasIn(this.#primary.info).find((replica) => {
      // The primary learns a replica's offset only once per second.
      const applied = infoField(this.#nodes.get(replica.address)?.info ?? "", "slave_repl_offset");
      return replica.isOnline && Math.max(replica.offset, Number(applied ?? 0)) < offset;
    })?.address;
  }

  /** Reads the state of all nodes. Resolves with whether another process has become the primary. */
  async refresh(): Promise<boolean> {
    if (this.#history.size === 0 && !(await this.#findFirstPrimary())) return false;
    await this.#readNodes();
    if (!isPrimary(this.#primary.info) || infoField(this.#primary.info, "run_id") !== this.#runId)
      this.#primary = [...this.#nodes.values()].find(({ info }) => this.#isPromoted(info)) ?? this.#primary;
    const { info } = this.#primary;
    if (!isPrimary(info)) return false;
    const isReplaced = infoField(info, "run_id") !== this.#runId;
    this.#runId = infoField(info, "run_id");
    this.#history.add(infoField(info, "master_replid"));
    const online = replicasIn(info).filter(({ isOnline }) => isOnline);
    if (isReplaced || online.length >= this.#replicaCount) {
      this.#replicas.clear();
      this.#replicaCount = online.length;
    }
    for (const { address } of online) this.#replicas.add(this.#nodeAt(address));
    this.#forgetMovedReplicas();
    return isReplaced;
  }

  close(): void {
    for (const node of this.#nodes.values()) node.close();
  }

  /** Follows Sentinels and replicas to the primary. Resolves with whether it has found one of Redis. */
  async #findFirstPrimary(): Promise<boolean> {
    // The loop also visits the nodes that it adds.
    for (const node of this.#nodes.values()) {
      await node.refresh();
      const { address, info } = node;
      const next = referralOf(address, info);
      if (next !== undefined) this.#nodeAt(next);
      if (next !== undefined || info === "") continue;
      this.#primary = node;
      if (isKvorumIn(info)) return false;
      this.#runId = infoField(info, "run_id");
      this.#history.add(infoField(info, "master_replid"));
      // A primary that Sentinel has just replaced no longer lists the promoted replica.
      this.#nodeAt((await node.announcedPrimary()) ?? address);
      return true;
    }
    return false;
  }

  /** Reads all known nodes, and then the nodes that the members of the group name. */
  async #readNodes(): Promise<void> {
    for (let count = 0; count < this.#nodes.size; ) {
      const nodes = [...this.#nodes.values()].slice(count);
      count += nodes.length;
      await Promise.all(nodes.map((node) => node.refresh()));
      for (const { info } of nodes.filter((node) => node === this.#primary || this.#isMember(node.info)))
        for (const address of [primaryIn(info), ...replicasIn(info).map((replica) => replica.address)])
          if (address !== undefined) this.#nodeAt(address);
    }
  }

  /** Forgets the nodes that now replicate other data, as after a replica migration in Redis Cluster. */
  #forgetMovedReplicas(): void {
    for (const node of this.#nodes.values()) {
      if (infoField(node.info, "master_link_status") !== "up" || this.#isMember(node.info)) continue;
      node.close();
      this.#nodes.delete(node.address);
      this.#replicas.delete(node);
    }
  }

  #isMember(info: string): boolean {
    return ["master_replid", "master_replid2"].some((name) => this.#history.has(infoField(info, name) ?? ""));
  }

  /** A promoted replica has a new replication ID, and keeps that of its former primary as the second one. */
  #isPromoted(info: string): boolean {
    return isPrimary(info) && this.#isMember(info) && !this.#history.has(infoField(info, "master_replid"));
  }

  #nodeAt(address: string): NodeProbe {
    const node = this.#nodes.get(address) ?? new NodeProbe(address, this.#login);
    this.#nodes.set(address, node);
    return node;
  }
}

function isPrimary(info: string): boolean {
  return info !== "" && infoField(info, "role") !== "slave" && !info.includes("sentinel_masters:");
}

/** Returns the primary that a Sentinel or a Redis replica stands for. Throws if that is ambiguous. */
function referralOf(address: string, info: string): string | undefined {
  const monitored = infoField(info, "sentinel_masters");
  if (monitored === "1") {
    const [, host, port] = /^master0:.*,address=([^,]*):(\d+)/m.exec(info)!;
    return formatAddress({ host: host!, port: Number(port) });
  }
  if (monitored !== undefined)
    throw new KvorumError(
      "ERR",
      `${address} is a Sentinel of ${monitored} primaries: specify the primary instead`,
    );
  if (isKvorumIn(info)) return undefined;
  if (infoField(info, "slave_read_only") === "0")
    throw new KvorumError(
      "ERR",
      `${address} is a writable replica: specify its primary instead, or promote it`,
    );
  return primaryIn(info);
}
