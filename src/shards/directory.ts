import type { Address } from "../base/address.ts";
import { formatAddress } from "../base/address.ts";
import type { ActionArguments, ActionName, ReplyOf, RequestOf } from "../peers/actions/table.ts";
import type { Clock } from "../platform/clock.ts";
import {
  homeShard,
  isShardLocation,
  lastSlotOf,
  type ShardInfo,
  type ShardLocation,
  successorOf,
} from "../protocol/shard-map.ts";
import type { ShardDirectory } from "../server/shards.ts";
import type { OwnShard } from "./own-shard.ts";
import type { ShardRequests } from "./requests.ts";

/** A member asks one other shard at this interval, so its cost does not grow with their number. */
const pollMs = 1_000;

/**
 * Keeps the map of shards. Each member polls the others in turn, and a leader announces every change of its
 * shard to all of their members. The leader stores their addresses in its log, for the next start.
 * Tombstones spread in the same way, so an outdated report cannot bring back a merged shard.
 */
export class Directory implements ShardDirectory {
  readonly canWait = true;
  readonly #own: OwnShard;
  readonly #requests: ShardRequests;
  readonly #clock: Clock;
  readonly #seeds: readonly string[];
  /** The last known state of the other shards, by number. */
  readonly #others = new Map<number, ShardInfo>();
  /** All known tombstones. They are permanent, so a report by any member is enough. */
  readonly #merged: Record<number, number> = {};
  readonly #refreshing = new Map<number, Promise<void>>();
  readonly #listeners: (() => void)[] = [];
  /** The cached `map`. It is dropped at every tick, because this shard's own entry changes. */
  #map: readonly ShardInfo[] | undefined;
  /** The layout of this shard when it was last announced, and of all shards when listeners were last called. */
  #announced = "";
  #reported = "";
  /** `OwnShard.epoch` at the last tick that looked for changes. */
  #epoch = "";
  #mayHaveChanged = true;
  #polls = 0;
  #polledMs = Number.NEGATIVE_INFINITY;
  #isStoring = false;

  /** `seeds` are peer addresses of the first shard, for when its stored addresses fail. */
  constructor(own: OwnShard, requests: ShardRequests, clock: Clock, seeds: readonly Address[]) {
    this.#own = own;
    this.#requests = requests;
    this.#clock = clock;
    this.#seeds = seeds.map(formatAddress);
    own.state.listen(() => this.#invalidate());
    requests.onAction("exchange", (report) => {
      this.#learn(report);
      return this.#report();
    });
  }

  /** See `OwnShard.isCurrent`. */
  get isCurrent(): boolean {
    return this.#own.isCurrent;
  }

  get map(): readonly ShardInfo[] {
    this.#map ??= this.#build();
    return this.#map;
  }

  /** Returns the shard that has taken over `shard`; `shard` itself unless it is known to have been merged. */
  successorOf(shard: number): number {
    return successorOf(this.#tombstones, shard);
  }

  /** Adds a listener that is called soon after the slots, members or leader of any shard have changed. */
  onChange(listener: () => void): void {
    this.#listeners.push(listener);
  }

  async refresh(shard?: number): Promise<void> {
    if (shard !== undefined) return this.#refresh(this.successorOf(shard));
    const asked = new Set<number>();
    // Replies may reveal further shards, so repeat until all were asked.
    for (let rest = this.map; rest.length > 0; rest = this.map.filter((one) => !asked.has(one.shard))) {
      for (const one of rest) asked.add(one.shard);
      await Promise.all(rest.map((one) => this.#refresh(one.shard)));
    }
  }

  ask<Name extends ActionName>(
    shard: number,
    action: Name,
    ...[fields = {}]: ActionArguments<Name>
  ): Promise<ReplyOf<Name>> {
    if (shard === this.#own.number && this.#own.isCurrent) return this.#requests.askOwn(action, fields);
    const { locations, ownership } = this.#own.state;
    const known = (this.map.find((one) => one.shard === shard) ?? this.#others.get(shard))?.members ?? [];
    const stored = locations.find((one) => one.shard === shard)?.members ?? [];
    // The freeze has just stored the members of a new shard's parent. The map may have those of an older snapshot.
    const members = shard === ownership.parent ? [...stored, ...known] : [...known, ...stored];
    const peers = [...members.map(({ peer }) => peer), ...(shard === homeShard ? this.#seeds : [])];
    return this.#requests.ask([...new Set(peers)], shard, action, fields);
  }

  askMember<Name extends ActionName>(
    peer: string,
    action: Name,
    fields: RequestOf<Name>,
  ): Promise<ReplyOf<Name>> {
    return this.#requests.ask([peer], undefined, action, fields);
  }

  tick(): void {
    const own = this.#own;
    this.#map = undefined;
    if ((!own.state.isSharded && this.#others.size === 0) || !own.isCurrent) return;
    if (this.#clock.monotonicMs() - this.#polledMs >= pollMs) this.#poll();
    const { epoch } = own;
    if (epoch === this.#epoch && !this.#mayHaveChanged) return;
    this.#epoch = epoch;
    this.#mayHaveChanged = false;
    this.#notify();
    if (!own.leads) return;
    this.#announce();
    this.#store();
  }

  get #tombstones(): Record<number, number> {
    return Object.assign(this.#merged, this.#own.state.ownership.merged);
  }

  get #otherShards(): ShardInfo[] {
    return this.map.filter(({ shard }) => shard !== this.#own.number);
  }

  #poll(): void {
    const others = this.#otherShards;
    // The first poll after a start asks all shards, since stored addresses name no leaders.
    void this.refresh(this.#polls === 0 ? undefined : others[this.#polls % others.length]?.shard);
    this.#polls++;
    this.#polledMs = this.#clock.monotonicMs();
  }

  /** Drops the cached map, and makes the next tick look for changes. */
  #invalidate(): void {
    this.#map = undefined;
    this.#mayHaveChanged = true;
  }

  #build(): ShardInfo[] {
    const own = this.#own.info;
    for (const location of this.#own.state.locations)
      if (!this.#others.has(location.shard) && this.#own.state.isSharded)
        this.#others.set(location.shard, { ...unknown, ...location });
    const others = [...this.#others.values()].filter(({ shard }) => shard !== own.shard);
    const merged = this.#tombstones;
    const shards = [own, ...others]
      .filter(({ shard }) => !(shard in merged))
      .sort((a, b) => a.first - b.first);
    return shards.map((info, at) => ({ ...info, last: lastSlotOf(shards, at) }));
  }

  #refresh(shard: number): Promise<void> {
    if (shard === this.#own.number) {
      this.#map = undefined;
      return Promise.resolve();
    }
    const running = this.#refreshing.get(shard) ?? this.#exchange(shard);
    this.#refreshing.set(shard, running);
    return running;
  }

  async #exchange(shard: number): Promise<void> {
    try {
      this.#learn(await this.ask(shard, "exchange", this.#report()));
    } catch {
      const known = this.#others.get(shard);
      if (known !== undefined) this.#others.set(shard, { ...known, isReachable: false });
      this.#invalidate();
    }
    this.#refreshing.delete(shard);
  }

  /** What this member tells others. A new shard stays unknown until it has its slots. */
  #report(): ReplyOf<"exchange"> {
    const own = this.#own;
    this.#map = undefined;
    return own.isCurrent ? { from: own.number, id: own.id, shards: this.map, merged: this.#tombstones } : {};
  }

  /** Accepts a member's report on its own shard, and on those that this member does not know or cannot reach. */
  #learn({ from, id, shards, merged }: ReplyOf<"exchange">): void {
    Object.assign(this.#merged, merged);
    for (const info of Array.isArray(shards) ? (shards.filter(isShardLocation) as ShardInfo[]) : []) {
      const known = this.#others.get(info.shard);
      const isBetter =
        known === undefined ||
        (info.shard === from ? isNewer(info, known, id) : info.isReachable && !known.isReachable);
      if (!isBetter) continue;
      // A report by a third shard supplies addresses, but does not prove that this member can reach them.
      this.#others.set(info.shard, { ...info, isReachable: info.shard === from || known === undefined });
    }
    this.#invalidate();
    this.#notify();
  }

  #notify(): void {
    const layout = this.map.map(layoutOf).join();
    if (layout === this.#reported) return;
    this.#reported = layout;
    for (const listener of this.#listeners) listener();
  }

  #announce(): void {
    const layout = layoutOf(this.#own.info);
    if (layout === this.#announced) return;
    this.#announced = layout;
    const report = this.#report();
    // A member that misses this learns of the change with its next poll.
    for (const { shard, members } of this.#otherShards)
      for (const { peer } of members) this.#requests.ask([peer], shard, "exchange", report).catch(() => {});
  }

  #store(): void {
    if (this.#isStoring || this.#own.number in this.#tombstones) return;
    const change = this.#nextChange();
    if (change === undefined) return;
    this.#isStoring = true;
    const finish = (): void => {
      this.#isStoring = false;
    };
    this.#own.change(...change).then(finish, finish);
  }

  /** Returns the command that stores a missing tombstone, or else a shard whose members differ from the stored ones. */
  #nextChange(): Parameters<OwnShard["change"]> | undefined {
    const { locations, ownership, isSharded } = this.#own.state;
    // The target of a merge stores the tombstone when it adopts the slots.
    for (const [shard, into] of Object.entries(this.#tombstones))
      if (into !== ownership.shard && ownership.merged?.[Number(shard)] === undefined)
        return ["MERGED", shard, into];
    const stored = new Set(locations.map((location) => JSON.stringify(locationOf(location))));
    // A recovered shard that has missed its first split can store nothing until it has stored the new shard.
    const shards = isSharded ? this.map : this.#otherShards;
    const texts = shards.filter(({ leader }) => leader !== "").map((one) => JSON.stringify(locationOf(one)));
    const changed = texts.find((text) => !stored.has(text));
    return changed === undefined ? undefined : ["LOCATE", changed];
  }
}

/** The state of a shard of which only the addresses are known. */
const unknown = { last: 0, term: 0, leader: "", keys: 0, bytes: 0, commandsPerSecond: 0, isReachable: true };

/** Whether member `id`'s report on its own shard replaces the known one. A leader's has precedence in its term. */
function isNewer(info: ShardInfo, known: ShardInfo, id: unknown): boolean {
  const isSameGroup = known.isReachable && known.members.some((member) => member.id === id);
  return (
    !isSameGroup ||
    info.term > known.term ||
    (info.term === known.term && (id === info.leader || info.leader !== known.leader))
  );
}

function locationOf({ shard, first, ticket, members }: ShardLocation): ShardLocation {
  return { shard, first, ticket, members: members.toSorted((a, b) => (a.id < b.id ? -1 : 1)) };
}

function layoutOf({ shard, last, term, leader, members, isReachable }: ShardInfo): string {
  return JSON.stringify([shard, last, term, leader, members, isReachable]);
}
