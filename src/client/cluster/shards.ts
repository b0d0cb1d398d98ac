import { homeShard, ownerOf } from "../../protocol/shard-map.ts";
import type { Events } from "../api/events.ts";
import type { ClientEnvironment } from "../connection/connection.ts";
import type { ConnectionError } from "../errors.ts";
import { nameOf, type Settings } from "../options/options.ts";
import { ClientCluster, type ReportSink } from "./cluster.ts";
import { Freshness } from "./freshness.ts";
import type { ClientNode } from "./node.ts";
import { Router } from "./route.ts";
import { homeSlot } from "./slots.ts";
import type { Report } from "./topology.ts";

/** The client's state for one shard. Terms, leaders and revisions of different shards are unrelated. */
export interface ClientShard {
  readonly id: number;
  /** The shard owns the slots from this one up to the next shard's first. */
  readonly first: number;
  readonly cluster: ClientCluster;
  readonly freshness: Freshness;
  readonly router: Router;
  /** The number of shards whose slots this one has taken over since the client learned of it. */
  merges: number;
}

/**
 * The map of shards. It begins with the home shard, which has all seeds, and follows the status reports that
 * each shard's topology refresh fetches. It is only a hint: a node forwards or redirects what it does not own.
 */
export class ClientShards implements ReportSink {
  readonly home: ClientShard;
  /** All known shards, sorted by first slot. The array is replaced, never modified, when they change. */
  all: readonly ClientShard[];
  /** Whether the servers run with `redirect moved`, so that they execute commands only in their own shard. */
  redirects = false;
  /** Set while the user may not read the map: whether commands such as SCAN cover all keys at one node. */
  coverage: Report["coverage"];
  /** Whether any node has reported its status. Until then, the seeds may belong to any shard. */
  isKnown = false;
  /** Whether the map has ever had several shards. Connections to those that were merged may still be open. */
  wasSharded = false;
  /** Called when shards have been added or removed. */
  onChange: () => void = () => {};
  readonly #settings: Settings;
  readonly #environment: ClientEnvironment;
  readonly #random: () => number;
  readonly #events: Events;

  constructor(settings: Settings, environment: ClientEnvironment, random: () => number, events: Events) {
    this.#settings = settings;
    this.#environment = environment;
    this.#random = random;
    this.#events = events;
    this.home = this.#create(homeShard, homeSlot, settings.seeds.map(nameOf));
    this.all = [this.home];
  }

  get isSharded(): boolean {
    return this.all.length > 1;
  }

  ownerOf(slot: number): ClientShard {
    return ownerOf(this.all, slot)!;
  }

  /** Returns the shard after `shard` in slot order; undefined for the last one. */
  after({ first }: ClientShard): ClientShard | undefined {
    return this.all.find((shard) => shard.first > first);
  }

  /** Returns the node with this address, from the shard that it is a member of if that is known. */
  node(name: string): ClientNode {
    const shard = this.all.find(({ cluster }) => cluster.nodes.some((node) => node.name === name));
    return (shard ?? this.home).cluster.node(name);
  }

  /**
   * Returns a node of another shard that can forward commands to `shard`, if this client has not reached any of
   * its members. That is the case right after a split, and permanently if only the seeds are reachable.
   */
  forwarderTo(shard: ClientShard): ClientNode | undefined {
    if (!this.isSharded || this.redirects || shard.cluster.healthy.length > 0) return undefined;
    return this.all.find(({ cluster }) => cluster.healthy.length > 0)?.cluster.preferred;
  }

  reported(report: Report, from: string, receiver: ClientCluster): void {
    this.isKnown = true;
    this.redirects = report.redirects === true;
    this.coverage = report.coverage;
    const { shard: id = homeShard, shards: listed = [] } = report;
    if (listed.length === 0 && !this.isSharded) return;
    const owner = (): ClientCluster | undefined => this.all.find((shard) => shard.id === id)?.cluster;
    this.#update(report, owner()?.isLedBy(report) === true);
    // Only the home shard hands nodes over: a member of a new shard names its parent until it has applied the fork.
    if (receiver === this.home.cluster && id !== homeShard && receiver.disown(from)) {
      owner()?.addSeed(from);
      owner()?.learn(report, from);
    }
    for (const { shard, members } of listed)
      this.all.find((known) => known.id === shard)?.cluster.locate(members.map(({ client }) => client));
  }

  /** A shard without a leader may have been merged or moved to other machines, which the others would know. */
  leaderless(): void {
    for (const { cluster } of this.all) if (!cluster.isLeaderless) void cluster.refresh();
  }

  async close(): Promise<void> {
    await Promise.all(this.all.map(({ cluster }) => cluster.close()));
  }

  destroy(error: ConnectionError): void {
    for (const { cluster } of this.all) cluster.destroy(error);
  }

  /**
   * Adds the shards that a report lists. Shards disappear if they are merged, or if the cluster is replaced by one
   * with another layout. A lagging member's report also lacks shards, so only a leader's implies the latter.
   */
  #update({ shard: id = homeShard, shards: listed = [], merged = [] }: Report, isFromLeader: boolean): void {
    const own = listed.find(({ shard }) => shard === id);
    const first = own?.first ?? (id === homeShard ? homeSlot : Number.POSITIVE_INFINITY);
    const end = listed.find((one) => one.first > first)?.first;
    const isGone = (known: ClientShard): boolean =>
      known !== this.home &&
      (merged.includes(known.id) ||
        listed.some((one) => (one.shard === known.id) !== (one.first === known.first)) ||
        (isFromLeader && known.first > first && (end === undefined || known.first < end)));
    const gone = this.all.filter(isGone);
    const kept = this.all.filter((shard) => !gone.includes(shard));
    const added = listed.filter(
      ({ shard }) => !merged.includes(shard) && !kept.some((known) => known.id === shard),
    );
    if (gone.length + added.length === 0) return;
    for (const { cluster } of gone) {
      for (const seed of cluster.seeds) this.home.cluster.addSeed(seed);
      void cluster.close();
    }
    const created = added.map((one) => this.#create(one.shard, one.first, []));
    this.all = [...kept, ...created].sort((a, b) => a.first - b.first);
    this.wasSharded = true;
    for (const shard of gone) this.ownerOf(shard.first).merges++;
    // Earlier writes were recorded under the old map, and may have been forwarded to any shard.
    for (const { freshness } of this.all) freshness.wroteIndirectly();
    this.onChange();
  }

  #create(id: number, first: number, seeds: readonly string[]): ClientShard {
    const [settings, environment, random] = [this.#settings, this.#environment, this.#random];
    const cluster = new ClientCluster(id, seeds, {
      settings,
      environment,
      random,
      events: this.#events,
      sink: this,
    });
    const freshness = new Freshness(settings.silenceMs, first);
    return {
      id,
      first,
      cluster,
      merges: 0,
      freshness,
      router: new Router(cluster, freshness, settings.readFrom, random),
    };
  }
}
