import { formatAddress } from "../../base/address.ts";
import { KvorumError } from "../../base/errors.ts";
import { systemClock } from "../../platform/clock.ts";
import { databasesIn, infoField, isKvorumIn, primaryIn, replicasIn } from "../redis/info.ts";
import type { Login } from "../redis/redis-nodes.ts";
import { NodeProbe } from "./node-probe.ts";

/** A replica acknowledges every second. After this lag, it may be on the other side of a network partition. */
const lagSecondsMax = 3;
/** A primary that has not answered for less than this may only be stalled or restarting. */
const stallMsMax = 10_000;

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
  /** The nodes that have had the group's data. With NAT, an announced address may lead to any other server. */
  readonly #members = new WeakSet<NodeProbe>();
  /** The nodes that have stopped replicating while the primary was still working. */
  readonly #detached = new WeakSet<NodeProbe>();
  #primarySeenMs = 0;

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
  get unknownReplicas(): Pick<NodeProbe, "address" | "problem">[] {
    return [...this.#replicas].flatMap((node) => {
      const { address, info, problem } = node;
      const isMember = this.#members.has(node);
      if (info === "") return node.isStopped && isMember ? [] : { address, problem };
      const isReplica = isMember || infoField(info, "master_sync_in_progress") === "1";
      if (isReplica && infoField(info, "run_id") !== this.#runId) return [];
      return { address, problem: "another server answers at that address" };
    });
  }

  /** Why no other node has taken the place of an unavailable primary, or "". */
  get refusal(): string {
    const node = [...this.#nodes.values()].find((each) => this.#detached.has(each) && isPrimary(each.info));
    if (node === undefined || isPrimary(this.#primary.info)) return "";
    return `${node.address} is not used, because it stopped replicating while ${this.primary} was still the primary`;
  }

  /** Why `primary` may not be the node that the application uses, or "". */
  get doubt(): string {
    const { address, info, problem } = this.#primary;
    if (info === "") return `the role of ${address} is unknown (${problem})`;
    if (!isPrimary(info)) return `${address} is a replica`;
    for (const node of this.#nodes.values())
      if (this.#detached.has(node) && !node.isStopped && isPrimary(node.lastInfo) && hasKeys(node.lastInfo))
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
      const info = this.#nodes.get(replica.address)?.info ?? "";
      const applied = this.#isMember(info) ? infoField(info, "slave_repl_offset") : 0;
      return replica.isOnline && Math.max(replica.offset, Number(applied ?? 0)) < offset;
    })?.address;
  }

  /** Reads the state of all nodes. Resolves with whether another process has become the primary. */
  async refresh(): Promise<boolean> {
    if (this.#history.size === 0 && !(await this.#findFirstPrimary())) return false;
    await this.#readNodes();
    if (!isPrimary(this.#primary.info) || infoField(this.#primary.info, "run_id") !== this.#runId)
      this.#primary = (await this.#findSuccessor()) ?? this.#primary;
    const { info } = this.#primary;
    if (!isPrimary(info)) return false;
    this.#primarySeenMs = systemClock.monotonicMs();
    const isReplaced = infoField(info, "run_id") !== this.#runId;
    this.#runId = infoField(info, "run_id");
    this.#history.add(infoField(info, "master_replid"));
    const online = replicasIn(info).filter(({ isOnline }) => isOnline);
    if (isReplaced || online.length >= this.#replicaCount) {
      this.#replicas.clear();
      this.#replicaCount = online.length;
    }
    for (const { address } of online) this.#replicas.add(this.#nodeAt(address));
    this.#classifyNodes();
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
      checkReferral(this.#primary, node);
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

  /** Returns the node that has replaced a primary which is unavailable, demoted or restarted. */
  async #findSuccessor(): Promise<NodeProbe | undefined> {
    const nodes = [...this.#nodes.values()];
    const promoted = nodes.filter(({ info }) => this.#isPromoted(info));
    for (const node of promoted) if (await this.#isElected(node)) return node;
    // Without that evidence, only the order of events distinguishes a promoted replica from a detached one.
    const { info, lastInfo, isStopped } = this.#primary;
    const isDown = systemClock.monotonicMs() - this.#primarySeenMs > stallMsMax;
    if (info === "" && !isStopped && !isDown) return undefined;
    const successor = promoted.find((node) => !this.#detached.has(node));
    if (successor !== undefined || !isStopped || !isDown) return successor;
    // In a manual switchover, the primary is shut down last, and leaves neither writes nor replicas behind.
    const offset = Number(infoField(lastInfo, "master_repl_offset"));
    const replicas = nodes.filter((node) => this.#members.has(node) && primaryIn(node.info) !== undefined);
    return promoted.find(
      (node) =>
        Number(infoField(node.info, "second_repl_offset")) > offset &&
        replicas.every((replica) => replicates(replica, node)),
    );
  }

  /** Whether the former primary, Redis Cluster or a Sentinel regards a promoted node as the primary. */
  async #isElected(node: NodeProbe): Promise<boolean> {
    if (replicates(this.#primary, node)) return true;
    // Only CLUSTER RESET detaches a replica of a cluster, and it deletes all keys.
    if (infoField(node.info, "cluster_enabled") === "1")
      return hasKeys(node.info) || !hasKeys(this.#primary.lastInfo);
    return (await node.announcedPrimary()) === node.address;
  }

  /** Updates the members and the detached nodes. The primary must have answered. */
  #classifyNodes(): void {
    const connected = replicasIn(this.#primary.info).map(({ address }) => address);
    for (const node of this.#nodes.values()) {
      const { address, info, lastInfo } = node;
      if (this.#isMember(info)) this.#members.add(node);
      if (infoField(lastInfo, "run_id") === this.#runId) this.#detached.delete(node);
      else if (isPrimary(info) && this.#members.has(node)) this.#detached.add(node);
      else if (info !== "") this.#detached.delete(node);
      else if (this.#replicas.has(node) && !connected.includes(address)) this.#detached.add(node);
    }
  }

  /** Reads all known nodes, and then the nodes that the members of the group name. */
  async #readNodes(): Promise<void> {
    for (let count = 0; count < this.#nodes.size;) {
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
      if (this.#replicas.has(node) && !this.#members.has(node)) continue;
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

function hasKeys(info: string): boolean {
  return databasesIn([info]).size > 0;
}

function replicates({ info }: NodeProbe, primary: NodeProbe): boolean {
  return (
    primaryIn(info) === primary.address ||
    infoField(info, "master_replid") === infoField(primary.info, "master_replid")
  );
}

/** Throws if `given` is a connected replica, and the address of its primary has led to an unrelated server. */
function checkReferral(given: NodeProbe, found: NodeProbe): void {
  if (given === found || infoField(given.info, "master_link_status") !== "up") return;
  if (!found.info.includes(infoField(given.info, "master_replid") ?? ""))
    throw new KvorumError(
      "ERR",
      `${given.address} is a replica, but another server answers at its primary's address ${found.address}: specify the primary instead`,
    );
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
