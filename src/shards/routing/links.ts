import { Fifo } from "../../base/fifo.ts";
import { limits } from "../../base/limits.ts";
import type { ShardParts, ShardTask } from "../parts.ts";
import type { ShardLink } from "./link.ts";
import { MemberLinks } from "./member-links.ts";
import type { Acceptor } from "./pipe.ts";

/** Receives a link, or undefined if no member of the shard could be reached within the write timeout. */
type Taker = (link: ShardLink | undefined) => void;

interface ShardLinks {
  readonly shard: number;
  /** By peer address. */
  readonly members: Map<string, MemberLinks>;
  readonly waiting: Fifo<{ readonly take: Taker; readonly sinceMs: number }>;
  dials: number;
}

const tickMs = 100;
/** The time before a member that has just failed is tried again, if all others have failed too. */
const redialMs = 50;

/** The pool of links to all shards. A client leases one per shard while it has outstanding commands there. */
export class Links implements ShardTask {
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

  /** Passes a link to `take`, immediately if one is idle. A failure is always reported later. */
  lease(shard: number, take: Taker): void {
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
    links.waiting.push({ take, sinceMs: clock.monotonicMs() });
    this.#dial(links);
  }

  /** Takes back a link that has no outstanding commands. */
  release(link: ShardLink): void {
    link.user = undefined;
    link.resume();
    const links = this.#linksTo(link.target.shard);
    if (!link.isReusable || !this.#isOpen) link.destroy();
    else if (links.waiting.size > 0) links.waiting.shift()!.take(link);
    else this.#memberAt(links, link.target.peer).keepIdle(link);
  }

  tick(): void {
    if (this.#shards.size === 0) return;
    const { clock, settings } = this.#parts.server;
    const nowMs = clock.monotonicMs();
    // Changes of the shard's state cause additional ticks.
    const isRegular = nowMs - this.#tickedMs >= tickMs * 0.9;
    if (isRegular) this.#tickedMs = nowMs;
    for (const links of this.#shards.values()) {
      if (isRegular) for (const member of links.members.values()) member.tick(tickMs);
      while (nowMs - (links.waiting.peek()?.sinceMs ?? nowMs) > settings.writeTimeoutMs - tickMs / 2)
        links.waiting.shift()!.take(undefined);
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

  #linksTo(shard: number): ShardLinks {
    let links = this.#shards.get(shard);
    if (links === undefined) {
      links = { shard, members: new Map(), waiting: new Fifo(), dials: 0 };
      this.#shards.set(shard, links);
    }
    return links;
  }

  /** Returns the leader, or else the next member that has not failed recently, or else the one that failed first. */
  #preferred(links: ShardLinks): MemberLinks | undefined {
    const { own, directory, server } = this.#parts;
    if (links.shard === own.number) return this.#memberAt(links, "");
    let best: MemberLinks | undefined;
    for (const { peer } of directory.map.find(({ shard }) => shard === links.shard)?.members ?? []) {
      const member = this.#memberAt(links, peer);
      if (server.coarseMs - member.failedMs > server.settings.writeTimeoutMs) return member;
      if (best === undefined || member.failedMs < best.failedMs) best = member;
    }
    return best;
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
    while (this.#isOpen && links.dials < Math.min(links.waiting.size, limits.linkDialsMax)) {
      const member = this.#preferred(links);
      const idle = member?.takeIdle();
      if (idle !== undefined) {
        this.release(idle);
        continue;
      }
      if (member === undefined || server.clock.monotonicMs() - member.failedMs < redialMs) return;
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
