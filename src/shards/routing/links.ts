import { Fifo } from "../../base/fifo.ts";
import { limits } from "../../base/limits.ts";
import { newProgramCache } from "../../engine/scripts/programs.ts";
import type { TextCache } from "../../engine/scripts/text-cache.ts";
import type { ShardInfo, ShardMember } from "../../protocol/shard-map.ts";
import { machineOf, memberIdOf } from "../control/reports.ts";
import type { ShardParts, ShardTask } from "../parts.ts";
import type { ShardLink } from "./link.ts";
import { MemberLinks } from "./member-links.ts";
import type { Acceptor } from "./pipe.ts";

/** Receives a link, or undefined if the shard no longer exists or no member could be reached within the write timeout. */
type Taker = (link: ShardLink | undefined) => void;

interface ShardLinks {
  readonly shard: number;
  /** By peer address. */
  readonly members: Map<string, MemberLinks>;
  readonly waiting: Fifo<{ readonly take: Taker; readonly deadlineMs: number }>;
  dials: number;
  /** The members in order of preference, and the map from which they were taken. */
  candidates: readonly MemberLinks[];
  map: readonly ShardInfo[];
}

const tickMs = 100;
/** The fraction of the write timeout that a retry gets to open a link, and again for its reply, even if its timeout has passed. */
const dialFractionMin = 1 / 5;
/** The time before a member that has just failed is tried again, if all others have failed too. */
const redialMs = 50;
/** The number of links to a new shard that can be opened before the freeze. Further clients share them at first. */
const spareLinksMax = 64;

/** The pool of links to all shards. A client leases one per shard while it has outstanding commands there. */
export class Links implements ShardTask {
  /** The digests of the scripts that a shard has refused with `scriptIsReadOnly`. */
  readonly readOnlyScripts: TextCache<true> = newProgramCache();
  readonly #parts: ShardParts;
  readonly #acceptLocal: Acceptor;
  readonly #shards = new Map<number, ShardLinks>();
  #tickedMs = 0;
  #isOpen = true;

  /** `acceptLocal` accepts the links to this member's own shard, which stay within the process. */
  constructor(parts: ShardParts, acceptLocal: Acceptor) {
    this.#parts = parts;
    this.#acceptLocal = acceptLocal;
  }

  /** Passes a link to `take`, immediately if one is idle. A failure is always reported later. The timeout began at `startMs`. */
  lease(shard: number, startMs: number, take: Taker): void {
    const { clock } = this.#parts.server;
    if (!this.#isOpen) {
      clock.nextTurn(() => take(undefined));
      return;
    }
    const links = this.#linksTo(shard);
    const idle = this.#preferred(links)?.takeIdle();
    if (idle !== undefined) {
      take(idle);
      return;
    }
    links.waiting.push({ take, deadlineMs: this.deadlineOf(startMs) });
    this.#dial(links);
  }

  /** Calls `onTimeout` at the deadline of a command that is sent late, because its receiver starts a new timeout. */
  watchIfDelayed(startMs: number, onTimeout: () => void): void {
    const { clock, settings, coarseMs } = this.#parts.server;
    if (coarseMs - startMs > settings.writeTimeoutMs * dialFractionMin)
      clock.after(this.deadlineOf(startMs) - clock.monotonicMs(), onTimeout);
  }

  /** Whether a shard is in the map. One that was merged into another is not. */
  exists(shard: number): boolean {
    return this.#parts.directory.map.some((known) => known.shard === shard);
  }

  deadlineOf(startMs: number): number {
    const { clock, settings } = this.#parts.server;
    const timeoutMs = settings.writeTimeoutMs;
    return Math.max(startMs + timeoutMs, clock.monotonicMs() + timeoutMs * dialFractionMin);
  }

  /** Takes back a link that has no outstanding commands. */
  release(link: ShardLink): void {
    link.user = undefined;
    link.resume();
    link.unwatch();
    const links = this.#linksTo(link.target.shard);
    const hasLeftShard = link.target.peer === "" && links.shard !== this.#parts.own.number;
    if (!link.isReusable || hasLeftShard || !this.#isOpen) link.destroy();
    else if (links.waiting.size > 0) links.waiting.shift()!.take(link);
    else this.#memberAt(links, link.target.peer).keepIdle(link);
  }

  tick(): void {
    if (this.#shards.size === 0) return;
    const nowMs = this.#parts.server.clock.monotonicMs();
    // Changes of the shard's state cause additional ticks, which must not count as elapsed intervals.
    const isRegular = nowMs - this.#tickedMs >= tickMs * 0.9;
    if (isRegular) this.#tickedMs = nowMs;
    this.#connectToLearners();
    for (const links of this.#shards.values()) {
      if (isRegular)
        for (const member of links.members.values()) member.tick(tickMs, links.candidates.length > 1);
      if (links.waiting.size > 0)
        expire(links, this.exists(links.shard) ? nowMs + tickMs / 2 : Number.POSITIVE_INFINITY);
      this.#dial(links);
    }
  }

  close(): void {
    this.#isOpen = false;
    for (const { members, waiting } of this.#shards.values()) {
      for (const member of members.values()) member.close();
      while (waiting.size > 0) waiting.shift()!.take(undefined);
    }
  }

  /** Opens a connection to the future shard for each client of the moving slots, before they are frozen. */
  #connectToLearners(): void {
    const { own } = this.#parts;
    const { split } = own.state.ownership;
    if (split === undefined || own.state.phase !== "preparing") return;
    const learners = own.splitLearners.filter((learner) => learner.split === split.ticket);
    const learner = learners.find(({ id }) => id === this.#neighborIn(split.shard)) ?? learners[0];
    const clients = Math.min(this.#memberAt(this.#linksTo(own.number), "").size, spareLinksMax);
    if (learner !== undefined) this.#memberAt(this.#linksTo(split.shard), learner.peer).connectAhead(clients);
  }

  /** Returns the ID that a shard's member on this machine has, if there is such a member. */
  #neighborIn(shard: number): string {
    const { own } = this.#parts;
    return memberIdOf(machineOf(own.id, own.number), shard);
  }

  #linksTo(shard: number): ShardLinks {
    let links = this.#shards.get(shard);
    if (links === undefined) {
      links = { shard, members: new Map(), waiting: new Fifo(), dials: 0, candidates: [], map: [] };
      this.#shards.set(shard, links);
    }
    return links;
  }

  /** Returns the first candidate that has not failed recently, or else the one that failed first. */
  #preferred(links: ShardLinks): MemberLinks | undefined {
    const { own, server } = this.#parts;
    if (links.shard === own.number) return this.#memberAt(links, "");
    let best: MemberLinks | undefined;
    for (const member of this.#candidatesOf(links)) {
      if (server.coarseMs - member.failedMs > server.settings.writeTimeoutMs) return member;
      if (best === undefined || member.failedMs < best.failedMs) best = member;
    }
    return best;
  }

  /**
   * Returns the members of another shard: the voter on this machine, then the leader, then the others. A member
   * retries writes through a failover, which is quicker than detecting that another machine has failed.
   */
  #candidatesOf(links: ShardLinks): readonly MemberLinks[] {
    const { map } = this.#parts.directory;
    if (links.map === map) return links.candidates;
    const neighbor = this.#neighborIn(links.shard);
    const rankOf = ({ id, isVoter }: ShardMember): number => (isVoter && id === neighbor ? 0 : 1);
    const members = map.find(({ shard }) => shard === links.shard)?.members ?? [];
    links.map = map;
    links.candidates = members
      .toSorted((a, b) => rankOf(a) - rankOf(b))
      .map(({ peer }) => this.#memberAt(links, peer));
    return links.candidates;
  }

  #memberAt({ members, shard }: ShardLinks, peer: string): MemberLinks {
    let member = members.get(peer);
    if (member === undefined) {
      member = new MemberLinks(this.#parts, this.#acceptLocal, shard, peer);
      members.set(peer, member);
    }
    return member;
  }

  /** Finds or opens links for the clients that wait for one. */
  #dial(links: ShardLinks): void {
    const { directory, server } = this.#parts;
    while (this.#isOpen && links.dials < links.waiting.size) {
      const member = this.#preferred(links);
      const idle = member?.takeIdle();
      if (idle !== undefined) {
        this.release(idle);
        continue;
      }
      if (member === undefined || server.clock.monotonicMs() - member.failedMs < redialMs) return;
      if (links.dials >= limits.linkDialsMax && !member.hasSpare) return;
      links.dials++;
      member.dial((link) => {
        links.dials--;
        if (link === undefined) void directory.refresh(links.shard);
        else this.release(link);
        this.#dial(links);
      });
    }
  }
}

/** Fails the clients that have waited for a link until their deadline. */
function expire({ waiting }: ShardLinks, nowMs: number): void {
  const late: Taker[] = [];
  for (let left = waiting.size; left > 0; left--) {
    const client = waiting.shift()!;
    if (client.deadlineMs < nowMs) late.push(client.take);
    else waiting.push(client);
  }
  for (const take of late) take(undefined);
}
