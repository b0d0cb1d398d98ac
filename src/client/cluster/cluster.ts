import { type Address, formatAddress, parseAddress, parseAddressOrPath } from "../../base/address.ts";
import { sleep, type Timer } from "../../platform/clock.ts";
import { finishesWithin, withTimeout } from "../../platform/retry.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import { homeShard } from "../../protocol/shard-map.ts";
import type { Events } from "../api/events.ts";
import type { ClientEnvironment } from "../connection/connection.ts";
import type { Lane } from "../connection/lane.ts";
import { type ConnectionError, KvClientError } from "../errors.ts";
import { ask } from "../operations/ask.ts";
import { asConfigured, internalQueries } from "../options/consistency.ts";
import type { Settings } from "../options/options.ts";
import { ClientNode, type NodeParts } from "./node.ts";
import { isPaused } from "./pause-check.ts";
import { lacksStatusCommand, noView, type Report, reportIn, statusFrom, Topology } from "./topology.ts";

/**
 * The interval of the maintenance tick, which retries failed nodes, looks for a missing leader and closes
 * idle connections.
 */
const tickMs = 200;
/**
 * The minimum time between two topology refreshes, with ±50% jitter. It doubles after each refresh that finds
 * no leader.
 */
const refreshGapMsMin = 100;
const refreshGapMsMax = 1_600;
/** How long an internal query waits for the operations that precede it on a shared connection. */
const queryDelayMsMax = 250;
/** Idle connections are closed every 300 ticks, which is once a minute. */
const sweepTicks = 300;
/** The number of nodes queried concurrently if the leader does not respond. */
const askedMax = 8;

/** Receives every status report, including those from nodes that turn out to be in another shard. */
export interface ReportSink {
  reported(report: Report, from: string, receiver: ClientCluster): void;
  /** Called after a refresh that has found no reachable leader. */
  leaderless(): void;
}

interface ClusterParts extends Pick<NodeParts, "settings" | "environment" | "random"> {
  readonly events: Events;
  readonly sink: ReportSink;
}

/**
 * The client's view of the nodes of one shard, which is the whole cluster unless that was split. Topology refreshes keep it up to date; they run one at a
 * time and are rate-limited.
 */
export class ClientCluster {
  readonly #settings: Settings;
  readonly #environment: ClientEnvironment;
  readonly #random: () => number;
  readonly #events: Events;
  readonly #topology: Topology;
  readonly #shard: number;
  readonly #sink: ReportSink;
  /** The addresses of the members according to the map of shards. They are tried if the known ones fail. */
  #located: readonly string[] = [];
  readonly #nodes = new Map<string, ClientNode>();
  readonly #nodeParts: NodeParts;
  readonly #pauseChecks = new Map<ClientNode, { verdict: Promise<boolean>; done: AbortController }>();
  #refreshing: Promise<void> | undefined;
  #refreshGapMs = refreshGapMsMin;
  #refreshedMs = Number.NEGATIVE_INFINITY;
  #nextRefreshMs: number;
  #ticks = 0;
  readonly #tickTimer: Timer;
  #isClosed = false;
  /** The cached result of `healthy`, or undefined if it must be recomputed. */
  #healthy: readonly ClientNode[] | undefined;
  /** Resolves when all connection attempts of `probeMembers` have finished. */
  #probing: Promise<unknown> | undefined;
  #locating: Promise<void> | undefined;
  /** The address of the member that sent the latest report, if it knew no leader. */
  #withoutLeader: string | undefined;

  constructor(
    shard: number,
    seeds: readonly string[],
    { settings, environment, random, events, sink }: ClusterParts,
  ) {
    this.#shard = shard;
    this.#sink = sink;
    this.#settings = settings;
    this.#environment = environment;
    this.#random = random;
    this.#events = events;
    this.#nodeParts = {
      settings,
      environment,
      random,
      onConnected: (node) => this.#connected(node),
      onUnreachable: (node, error) => this.#unreachable(node, error),
      onLost: (node, error) => this.#lost(node, error),
      onTopologyChange: (node) => void this.query(node),
      isPaused: (node) => this.#isPaused(node),
    };
    this.#topology = new Topology(seeds, settings.translate);
    for (const seed of seeds) this.node(seed);
    this.#nextRefreshMs = 0;
    this.#tickTimer = environment.clock.every(tickMs, () => this.#tick());
  }

  /** The addresses from the options that belong to this shard, as far as is known. */
  get seeds(): readonly string[] {
    return [...this.#topology.seeds];
  }

  /** The last known leader, or undefined if none is known. */
  get leader(): ClientNode | undefined {
    const { leader } = this.#topology.view;
    return leader === undefined ? undefined : this.#nodes.get(leader);
  }

  /** The cluster's members, or the seed nodes from the options while no members are known. */
  get nodes(): readonly ClientNode[] {
    const { members } = this.#topology.view;
    const names = members.size > 0 ? [...members.values()] : this.seeds;
    return [...new Set(names)].map((name) => this.node(name));
  }

  /**
   * The nodes that can receive operations. An address reported by a server is included only once it has responded,
   * because it may be unreachable behind NAT. A seed is assumed to be reachable if it leads, or until another node responds.
   * Nodes with an open connection are preferred: any other may be starting, and then delays its logins.
   */
  get healthy(): readonly ClientNode[] {
    if (this.#healthy === undefined) {
      const usable = this.nodes.filter((node) => node.breaker.isClosed && this.#isReached(node));
      const connected = usable.filter((node) => node.isConnected);
      this.#healthy = connected.length > 0 ? connected : usable;
    }
    return this.#healthy;
  }

  /** The leader if it is healthy, or else another healthy node, or else one that may be tried. */
  get preferred(): ClientNode | undefined {
    const { healthy, leader } = this;
    return healthy.find((one) => one === leader) ?? healthy[0] ?? this.candidates[0];
  }

  /** Whether a leader is known but its reachability from this client has not been tested yet. */
  get isLeaderUntested(): boolean {
    const { leader } = this;
    return leader?.breaker.isClosed === true && !this.#isReached(leader);
  }

  /** Whether the leader must be rediscovered, because none is known or the connection to it was lost. */
  get isLeaderless(): boolean {
    const { leader } = this;
    return leader === undefined || (this.#isReached(leader) && !leader.breaker.isClosed);
  }

  /** Returns the error that explains an outage in which a member responds but knows no leader, or else undefined. */
  noLeaderError(): KvClientError | undefined {
    const node = this.#nodes.get(this.#withoutLeader ?? "");
    if (node?.breaker.isClosed !== true) return undefined;
    const failed = this.nodes.filter(({ breaker }) => !breaker.isClosed).map(({ name }) => name);
    const others = failed.length === 0 ? "" : `, and ${failed.join(", ")} cannot be reached`;
    return new KvClientError(
      "CLUSTERDOWN",
      `${node.name} has no leader${others}: a majority of the voters must be running and connected`,
    );
  }

  /**
   * Finds out which members are reachable by connecting to those that have no connection. Resolves when all
   * attempts have finished.
   */
  probeMembers(): Promise<unknown> {
    this.#probing ??= this.#probeMembers();
    return this.#probing;
  }

  /** Resolves when the first members that the map of shards listed have been asked, and have been probed. */
  async discovered(): Promise<void> {
    await this.#locating;
    await this.probeMembers();
  }

  #probeMembers(): Promise<unknown> {
    const wanted = this.#settings.readFrom === "leader" ? [this.leader] : this.nodes;
    const unknown = wanted.filter(
      (node) => node !== undefined && !this.healthy.includes(node),
    ) as ClientNode[];
    return Promise.all(unknown.map((node) => this.#probe(node)));
  }

  /** The nodes to try if none is healthy: those that are not backing off, or whose open connections still work. */
  get candidates(): readonly ClientNode[] {
    return this.#all().filter((node) => !node.isBackingOff || node.isFull);
  }

  node(name: string): ClientNode {
    let node = this.#nodes.get(name);
    if (node === undefined) {
      node = new ClientNode(parseAddressOrPath(name)!, this.#nodeParts);
      this.#nodes.set(name, node);
      this.#healthy = undefined;
    }
    return node;
  }

  /** Whether a node is one of this shard's, rather than one that a redirect named or that forwarded a command. */
  has(node: ClientNode): boolean {
    return this.healthy.includes(node) || this.nodes.includes(node);
  }

  addSeed(name: string): void {
    this.#topology.seeds.add(name);
    this.#healthy = undefined;
  }

  /** Forgets a node that belongs to another shard, and any view that includes it. Returns whether it was a seed. */
  disown(name: string): boolean {
    if ([...this.#topology.view.members.values()].includes(name)) this.#topology.view = noView;
    this.#healthy = undefined;
    return this.#topology.seeds.delete(name);
  }

  /** Records where the map of shards lists the members. Contacts them at once if they are the first known. */
  locate(addresses: readonly string[]): void {
    const isFirst = this.#located.length === 0;
    const parsed = addresses.flatMap((address) => parseAddress(address) ?? []);
    this.#located = parsed.flatMap((address) => this.#topology.hinted(address) ?? []);
    if (!isFirst || this.leader !== undefined) return;
    // A refresh that is already running has not asked these addresses.
    this.#refreshedMs = Math.max(0, this.#refreshedMs);
    // With readFrom "nearest", the first refresh is needed to measure the latencies.
    if (this.#settings.readFrom !== "nearest") this.#scheduleRefresh();
    this.#locating = this.#queryLocated();
  }

  /** Asks the leader, which the map lists first, before the others. After a split, all clients do this at once. */
  async #queryLocated(): Promise<void> {
    const [first] = this.#located;
    const asked = Promise.resolve(first !== undefined && this.#queryTopology(this.node(first)));
    if ((await withTimeout(this.#environment.clock, refreshGapMsMin, asked)) || this.#isClosed) return;
    const others = some(
      this.#all().filter(({ name }) => name !== first),
      askedMax,
      this.#random,
    );
    await firstTrue([asked, ...others.map((node) => this.#queryTopology(node))]);
  }

  /** Whether a report comes from this shard's leader, and not from one that is known to be deposed. */
  isLedBy({ id, leaderId, term }: Report): boolean {
    return id === leaderId && term === this.#topology.view.term && id === this.#topology.view.leaderId;
  }

  /** Processes a report from the member of this shard at `from`. */
  learn(report: Report, from: string): void {
    this.#withoutLeader = report.leaderId === undefined ? from : undefined;
    const isLed = this.leader !== undefined && this.healthy.includes(this.leader);
    if (this.#topology.learn(report, from, isLed)) this.#changed();
  }

  /** Fetches one node's report now, regardless of the rate limit. Resolves with false if there was none. */
  async query(node: ClientNode): Promise<boolean> {
    const { clock } = this.#environment;
    const lane = node.lane(node.inFlight === 0 ? asConfigured : internalQueries);
    try {
      if ((await lane.open()) !== undefined) return false;
      const askedMs = clock.monotonicMs();
      const reply = await this.askAt(node, lane, (at) => statusFrom((words) => ask(at, words)));
      if (this.#isClosed) return false;
      node.answeredIn(clock.monotonicMs() - askedMs);
      const report = lacksStatusCommand(reply)
        ? { ...aloneAt(node, this.#shard), ...(await coverageAt(lane, reply)) }
        : reportIn(reply);
      if (report === undefined || this.#isClosed) return false;
      if (report.plainPort !== undefined) return await this.#queryPlainPort(node, report.plainPort);
      if ((report.shard ?? homeShard) === this.#shard) this.learn(report, node.name);
      this.#sink.reported(report, node.name, this);
      return true;
    } catch {
      // The node has already recorded the failure, and the caller tries other nodes.
      return false;
    }
  }

  /**
   * Sends an internal query on `lane`, and again on a separate connection if operations delay its reply. A member
   * without a leader holds an operation, and all later commands of its connection, while it waits for an election.
   */
  async askAt(node: ClientNode, lane: Lane, query: (lane: Lane) => Promise<Reply>): Promise<Reply> {
    const reply = query(lane);
    if (node.inFlight === 0 || lane !== node.lane(asConfigured)) return reply;
    const isPrompt = await finishesWithin(
      this.#environment.clock,
      queryDelayMsMax,
      reply.catch(() => {}),
    );
    if (isPrompt || this.#isClosed) return reply;
    return Promise.any([reply, query(node.lane(internalQueries))]).catch(() => reply);
  }

  /** Replaces a seed that is a port for Redis Cluster clients, where commands such as SCAN cover only one shard. */
  async #queryPlainPort({ name, address }: ClientNode, port: number): Promise<boolean> {
    const plain = formatAddress({ host: address.host, port });
    if (plain === name || !this.disown(name)) return false;
    this.addSeed(plain);
    return this.query(this.node(plain));
  }

  /** Returns the node that a redirect from `from` names as the leader, and starts a refresh to verify that. */
  hinted(address: Address, from: ClientNode): ClientNode | undefined {
    if (this.#topology.redirected(address, from.name)) this.#changed();
    void this.refresh();
    const name = this.#topology.hinted(address);
    return name === undefined ? undefined : this.node(name);
  }

  /** Queries the nodes for the current leader and members. Resolves when the replies have been processed. */
  refresh(): Promise<void> {
    this.#refreshing ??= this.#refresh().finally(() => {
      this.#refreshing = undefined;
    });
    return this.#refreshing;
  }

  /**
   * Starts the first topology refresh. Called for every operation, so that `lazyConnect` clients connect on
   * first use.
   */
  wake(): void {
    if (this.#refreshedMs < 0 && this.#refreshing === undefined) void this.refresh();
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#tickTimer.cancel();
    await Promise.all([...this.#nodes.values()].map((node) => node.close()));
  }

  destroy(error: ConnectionError): void {
    this.#isClosed = true;
    this.#tickTimer.cancel();
    for (const { done } of this.#pauseChecks.values()) done.abort();
    for (const node of this.#nodes.values()) node.destroy(error);
  }

  /** Returns the member nodes, the seed nodes, and those from the map of shards while no leader is reachable. */
  #all(): ClientNode[] {
    const others = [...this.seeds, ...(this.isLeaderless || this.isLeaderUntested ? this.#located : [])];
    return [...new Set([...this.nodes, ...others.map((name) => this.node(name))])];
  }

  #scheduleRefresh(): void {
    const delayMs = this.#settings.refreshMs * (0.75 + this.#random() / 2);
    this.#nextRefreshMs = this.#environment.clock.monotonicMs() + delayMs;
  }

  async #refresh(): Promise<void> {
    const { clock } = this.#environment;
    const gapMs = this.#refreshGapMs * (0.5 + this.#random());
    const waitMs = this.#refreshedMs + gapMs - clock.monotonicMs();
    if (waitMs > 0) await sleep(clock, waitMs);
    if (this.#isClosed) return;
    this.#refreshedMs = clock.monotonicMs();
    this.#scheduleRefresh();
    const { leader } = this;
    const knows =
      leader !== undefined && this.healthy.includes(leader) && (await this.#queryTopology(leader));
    if (this.#isClosed) return;
    const others = this.#all().filter((node) => node !== leader);
    if (!knows) await this.#queryAny(others);
    // With readFrom "nearest", also query the other nodes to measure their latency.
    else if (this.#settings.readFrom === "nearest")
      await Promise.all(some(others, askedMax, this.#random).map((node) => this.query(node)));
    const isLed = this.leader?.breaker.isClosed === true;
    this.#refreshGapMs = isLed ? refreshGapMsMin : Math.min(refreshGapMsMax, 2 * this.#refreshGapMs);
    if (!isLed && !this.#isClosed) this.#sink.leaderless();
  }

  /**
   * Queries one node for the topology. Resolves with true if a leader is then known whose circuit breaker is
   * closed.
   */
  async #queryTopology(node: ClientNode): Promise<boolean> {
    return (await this.query(node)) && this.leader?.breaker.isClosed === true;
  }

  /** Queries several nodes, until one of them names a usable leader or all have finished. */
  #queryAny(nodes: readonly ClientNode[]): Promise<void> {
    return firstTrue(some(nodes, askedMax, this.#random).map((node) => this.#queryTopology(node)));
  }

  #changed(): void {
    this.#healthy = undefined;
    this.#probing = undefined;
    this.#dropUnknownNodes();
    // Connect to a new leader immediately, since writes go there. Other members are connected on the first
    // read.
    if (this.leader !== undefined && !this.#isReached(this.leader)) void this.#probe(this.leader);
    const { term, leader, members } = this.#topology.view;
    const shard = this.#shard === homeShard ? {} : { shard: this.#shard };
    this.#events.emit("topology", { ...shard, term, leader, members: [...members.values()] });
  }

  /** Closes nodes that are neither members nor seeds, once they are no longer in use. */
  #dropUnknownNodes(): void {
    const known = new Set(this.#all());
    for (const [name, node] of this.#nodes) {
      if (known.has(node) || node.inFlight > 0 || node.pool.inUse > 0) continue;
      this.#nodes.delete(name);
      void node.close();
    }
  }

  #connected(node: ClientNode): void {
    this.#healthy = undefined;
    this.#events.emit("connect", { address: node.name });
  }

  #unreachable(node: ClientNode, error: ConnectionError): void {
    this.#healthy = undefined;
    this.#events.emit("unreachable", { address: node.name, error });
  }

  /** Handles a closed connection, which is often the first sign of a failed node. */
  #lost(node: ClientNode, error: ConnectionError | undefined): void {
    this.#events.emit("disconnect", { address: node.name, error });
    this.#healthy = undefined;
    if (!node.isConnected) this.#probing = undefined;
    if (error === undefined || this.#isClosed) return;
    // Back off only after a timeout. A node that closed the connection may accept a new one immediately.
    if (error.code === "TIMEOUT") node.breaker.failed(this.#environment.clock.monotonicMs());
    if (node === this.leader) void this.refresh();
  }

  /**
   * Checks whether a node that has stopped replying is only busy with a long command. All its connections
   * share one check.
   */
  #isPaused(node: ClientNode): Promise<boolean> {
    if (this.#isClosed) return Promise.resolve(false);
    const running = this.#pauseChecks.get(node);
    if (running !== undefined) return running.verdict;
    const done = new AbortController();
    const asked = some(this.#all(), askedMax, this.#random).map(({ address }) => address);
    const verdict = isPaused(node.address, asked, this.#settings, this.#environment, done);
    this.#pauseChecks.set(node, { verdict, done });
    return verdict.finally(() => this.#pauseChecks.delete(node));
  }

  #tick(): void {
    for (const node of this.#all()) {
      const isAvoided = !node.isConnected && this.healthy.some((other) => other.isConnected);
      if (node.breaker.isClosed ? isAvoided && node === this.leader : !node.isBackingOff)
        void this.#probe(node);
      // Operations that began while no node was connected may wait for one that is down or starting.
      if (isAvoided && (node.hasAnswered || this.#topology.seeds.has(node.name))) node.releaseWaiting();
    }
    if (this.#environment.clock.monotonicMs() >= this.#nextRefreshMs && this.#refreshedMs >= 0)
      void this.refresh();
    else if (this.#refreshedMs >= 0 && this.isLeaderless) void this.refresh();
    if (++this.#ticks % sweepTicks !== 0) return;
    this.#dropUnknownNodes();
    for (const node of this.#nodes.values()) node.sweep();
  }

  #isReached(node: ClientNode): boolean {
    if (node.hasAnswered) return true;
    if (!this.#topology.seeds.has(node.name)) return false;
    return node === this.leader || !this.nodes.some((other) => other.hasAnswered && other.breaker.isClosed);
  }

  /** Tries to connect to a node whose backoff has elapsed, or that has never been connected. */
  async #probe(node: ClientNode): Promise<void> {
    await node.probe(node.hasAnswered ? internalQueries : asConfigured);
    this.#healthy = undefined;
  }
}

/**
 * Builds the status report for a server that is not kvorum, treating it as a single node and its own leader.
 */
function aloneAt(node: ClientNode, shard: number): Report {
  return {
    shard,
    id: node.name,
    cluster: "",
    term: 0,
    leaderId: node.name,
    members: [{ id: node.name, client: node.address }],
  };
}

/** If KVORUM STATUS was denied, finds out with HELLO whether the node serves only its own shard. */
async function coverageAt(lane: Lane, status: Reply): Promise<Pick<Report, "coverage">> {
  if (!(status instanceof ReplyError && status.code === "NOPERM")) return {};
  const hello = await ask(lane, ["HELLO"]);
  return { coverage: hello instanceof Map && hello.has("slots") ? "partial" : "complete" };
}

/** Picks up to `most` elements at random. */
function some<T>(all: readonly T[], most: number, random: () => number): T[] {
  const rest = [...all];
  const picked: T[] = [];
  while (picked.length < most && rest.length > 0)
    picked.push(...rest.splice(Math.floor(random() * rest.length), 1));
  return picked;
}

/** Resolves as soon as one promise yields true, or when all have yielded false. */
async function firstTrue(promises: readonly Promise<boolean>[]): Promise<void> {
  const wanted = promises.map(async (promise) => {
    if (!(await promise)) throw new Error("not this one");
  });
  await Promise.any(wanted).catch(() => {});
}
