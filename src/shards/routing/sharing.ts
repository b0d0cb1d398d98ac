import { limits } from "../../base/limits.ts";
import type { ShardInfo } from "../../protocol/shard-map.ts";
import type { ShardParts } from "../parts.ts";
import type { Job } from "./jobs/job.ts";
import type { SingleJob } from "./jobs/single.ts";
import { type LaneOwner, ShardLane } from "./lane.ts";
import type { Links } from "./links.ts";

/** The forwarder of a client whose commands may use a shared link. */
export interface ShareOwner extends Pick<LaneOwner, "map" | "finished"> {
  /** Called when a share has no more commands, before `finished` for its last one. */
  shareEnded(share: Share): void;
  /** Returns the client's own lane to a shard. */
  laneTo(shard: number): ShardLane;
}

/** The outstanding commands of one client at one shard, while they may use a shared link. */
export class Share {
  readonly owner: ShareOwner;
  /** All other commands have the shard and the client state of this one, and are writes if it is. */
  readonly first: SingleJob;
  /** The commands that wait for the end of the event loop iteration. */
  unsent: SingleJob[];
  #lane: ShardLane | undefined;
  #outstanding = 1;

  constructor(owner: ShareOwner, first: SingleJob) {
    this.owner = owner;
    this.first = first;
    this.unsent = [first];
  }

  /** Adds a command. Returns false if it cannot use the same link as the others. */
  add(job: SingleJob): boolean {
    const lane = this.#lane;
    if (job.isWrite !== this.first.isWrite || job.settings !== this.first.settings) return false;
    if (lane === undefined) this.unsent.push(job);
    else if (lane.size < limits.forwardedCommandsMax) this.#send(lane, job);
    else return false;
    this.#outstanding++;
    return true;
  }

  join(lane: ShardLane): void {
    this.#lane = lane;
    for (const job of this.unsent) this.#send(lane, job);
    this.unsent = [];
  }

  /** Moves the commands to the client's own lane, and returns it. Returns undefined if they have been sent. */
  withdraw(): ShardLane | undefined {
    if (this.#lane !== undefined) return undefined;
    this.owner.shareEnded(this);
    const lane = this.owner.laneTo(this.first.shard);
    for (const job of this.unsent) lane.send(job, job);
    this.unsent = [];
    return lane;
  }

  finished(job: Job, shard: number, isRefused: boolean): void {
    job.share = undefined;
    if (--this.#outstanding === 0) this.owner.shareEnded(this);
    this.owner.finished(job, shard, isRefused);
  }

  #send(lane: ShardLane, job: SingleJob): void {
    job.share = this;
    lane.send(job, job);
  }
}

/** The owner of a lane that several clients share. */
class ShareGroup implements LaneOwner {
  readonly isShared = true;
  readonly map: readonly ShardInfo[];
  readonly shares: Share[];
  #commands: number;
  #largeReplyBytes = 0;

  constructor(share: Share) {
    this.map = share.owner.map;
    this.shares = [share];
    this.#commands = share.unsent.length;
  }

  /** Adds a share that has the same client state. Returns false if it needs another lane. */
  add(share: Share): boolean {
    const { shard, isWrite } = this.shares[0]!.first;
    const isAlike = share.first.shard === shard && share.first.isWrite === isWrite;
    if (!isAlike || share.owner.map !== this.map || this.#commands >= limits.sharedBatchMax) return false;
    this.shares.push(share);
    this.#commands += share.unsent.length;
    return true;
  }

  finished(job: Job, shard: number, isRefused: boolean): void {
    job.share!.finished(job, shard, isRefused);
    const bytes = job.reply?.length ?? 0;
    if (bytes > limits.sharedBytesMax) this.#largeReplyBytes += bytes;
  }

  emptied(): void {}

  /**
   * A shared link is never paused. It is closed if large replies delay the others. Only reads have such replies,
   * and each client then repeats them on its own link.
   */
  wantsMore({ link }: ShardLane): boolean {
    if (this.#largeReplyBytes + link!.partialBytes > limits.outputHighWaterBytes) link!.destroy();
    return true;
  }
}

/** Combines the shares that begin in one event loop iteration, so that they need one write and one read. */
export class Sharing {
  readonly #parts: ShardParts;
  readonly #links: Links;
  #begun: Share[] = [];

  constructor(parts: ShardParts, links: Links) {
    this.#parts = parts;
    this.#links = links;
  }

  begin(owner: ShareOwner, job: SingleJob): Share {
    const share = new Share(owner, job);
    if (this.#begun.push(share) === 1) this.#parts.server.clock.nextTurn(() => this.#sendAll());
    return share;
  }

  #sendAll(): void {
    const bySettings = new Map<string, ShareGroup[]>();
    for (const share of this.#begun) {
      if (share.unsent.length === 0) continue;
      const groups = bySettings.get(share.first.settings);
      if (groups === undefined) bySettings.set(share.first.settings, [new ShareGroup(share)]);
      else if (!groups.some((group) => group.add(share))) groups.unshift(new ShareGroup(share));
    }
    this.#begun = [];
    for (const groups of bySettings.values())
      for (const group of groups.reverse()) this.#laneOf(group).link?.flush();
  }

  #laneOf(group: ShareGroup): ShardLane {
    const shares = group.shares.splice(0);
    if (shares.length === 1) return shares[0]!.withdraw()!;
    const lane = new ShardLane(shares[0]!.first.shard, group, this.#links, this.#parts);
    for (const share of shares) share.join(lane);
    return lane;
  }
}
