import { Fifo } from "../../base/fifo.ts";
import type { Job, Part } from "./jobs/job.ts";
import type { LinkUser, ShardLink } from "./link.ts";
import { memberUnfit, slotsRequest } from "./link-protocol.ts";
import type { Links } from "./links.ts";
import { errorOf, isRefusal, numberOf } from "./reply-frames.ts";

/** Receives the outcomes of a lane's parts. */
export interface LaneOwner {
  /** Called for each part that has its result, has failed, or must be sent again (`isRefused`). */
  finished(job: Job, shard: number, isRefused: boolean): void;
  /** Called before `finished` for the lane's last part. The lane is not used again. */
  emptied(lane: Lane): void;
  wantsMore(lane: Lane): boolean;
}

/** The outstanding parts of one client at one shard, in order, and the link that they use. */
export class Lane implements LinkUser {
  readonly shard: number;
  /** Undefined until a link is available. */
  link: ShardLink | undefined;
  readonly #owner: LaneOwner;
  readonly #links: Links;
  readonly #sent = new Fifo<{ readonly job: Job; readonly part: Part }>();
  /** The number of replies that have arrived for the oldest part. */
  #replies = 0;
  /** The result of the oldest part, while the reply to LINK SLOTS is outstanding. */
  #result: Buffer | undefined;
  #wasRefused = false;
  #isCanceled = false;

  constructor(shard: number, owner: LaneOwner, links: Links) {
    this.shard = shard;
    this.#owner = owner;
    this.#links = links;
  }

  /** The job of the oldest outstanding part. */
  get oldest(): Job | undefined {
    return this.#sent.peek()?.job;
  }

  send(job: Job, part: Part): void {
    this.#sent.push({ job, part });
    if (this.link !== undefined) write(this.link, job, part);
    else if (this.#sent.size === 1) this.#links.lease(this.shard, job.startMs, (link) => this.#leased(link));
  }

  /** Cancels a blocking command. */
  cancel(): void {
    this.#isCanceled = true;
    this.link?.end();
  }

  reply(reply: Buffer): void {
    const { job, part } = this.#sent.peek()!;
    const beyond = this.#replies++ - (part.skipped ?? 0);
    if (beyond === 0) this.#result = reply;
    if (beyond < (part.asksSlots ? 1 : 0)) return;
    const result = this.#result!;
    const isRefused = isRefusal(result) && job.retriesAfter(errorOf(result));
    this.#replies = 0;
    this.#result = undefined;
    this.#sent.shift();
    if (isRefused && errorOf(result) === memberUnfit) this.link!.target.avoid();
    if (isRefused) this.#wasRefused = true;
    else job.take(part, result, part.asksSlots ? numberOf(reply) : 0);
    if (this.#sent.size === 0) this.#release(this.link!);
    this.#owner.finished(job, this.shard, isRefused);
  }

  wantsMore(): boolean {
    return this.#owner.wantsMore(this);
  }

  /** A write may have been executed. A read is sent again, unless it could then see a later write or skip data. */
  broken(): void {
    const jobs = [...this.#sent].map(({ job }) => job);
    const lastWrite = jobs.findLastIndex(({ isWrite }) => isWrite);
    const lost = `the connection to shard ${this.shard} was lost`;
    this.#owner.emptied(this);
    for (const [at, job] of jobs.entries()) {
      const isRepeated = at > lastWrite && !job.startsAtArrival;
      if (job.isWrite) job.fail(`UNKNOWN_OUTCOME ${lost}: the write may or may not be applied`);
      else if (!isRepeated) job.fail(`CLUSTERDOWN ${lost}: nothing was read, try again`);
      this.#owner.finished(job, this.shard, isRepeated);
    }
  }

  #leased(link: ShardLink | undefined): void {
    if (link !== undefined && !this.#isCanceled) {
      this.link = link;
      link.user = this;
      for (const { job, part } of this.#sent) write(link, job, part);
      const first = this.oldest!;
      if (!first.mayBlock)
        this.#links.watchIfDelayed(first.startMs, () => {
          if (this.oldest === first) link.destroy();
        });
      return;
    }
    if (link === undefined) this.#owner.emptied(this);
    else this.#release(link);
    for (const { job } of this.#sent) {
      job.fail(
        `CLUSTERDOWN no member of shard ${this.shard} can be reached: this was not applied, try again`,
      );
      this.#owner.finished(job, this.shard, false);
    }
  }

  #release(link: ShardLink): void {
    if (this.#wasRefused) link.acknowledgeFreeze();
    this.#owner.emptied(this);
    this.#links.release(link);
  }
}

function write(link: ShardLink, job: Job, { request, asksSlots }: Part): void {
  link.actAs(job.settings);
  link.send(request);
  if (asksSlots) link.send(slotsRequest);
  if (job.changesSettings) link.forgetSettings();
}
