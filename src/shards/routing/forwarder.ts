import { assert } from "../../base/assert.ts";
import { Fifo } from "../../base/fifo.ts";
import { limits } from "../../base/limits.ts";
import { withTimeout } from "../../platform/retry.ts";
import type { ShardInfo } from "../../protocol/shard-map.ts";
import { type HOLD, WaitList } from "../../replica/hold.ts";
import type { Connection } from "../../server/connection/connection.ts";
import type { Forwarding } from "../../server/connection/routing.ts";
import type { ShardParts } from "../parts.ts";
import { BlockingJob } from "./jobs/blocking.ts";
import type { Job, Part } from "./jobs/job.ts";
import { SingleJob } from "./jobs/single.ts";
import { type LaneOwner, ShardLane } from "./lane.ts";
import type { ShardLink } from "./link.ts";
import type { Links } from "./links.ts";
import { movedForCluster } from "./redirection.ts";
import { errorOf, isError } from "./reply-frames.ts";
import type { Share, ShareOwner, Sharing } from "./sharing.ts";

/** The memory of the objects of one job. */
const jobBytes = 512;
/** The delay before a retry grows by this step with each one that brings no reply, up to a limit. */
const retryStepMs = 5;
const retryMsMax = 100;
/** A retry waits at most this long for a new map, because the members that are asked may not respond. */
const refreshMsMax = 400;
/** A blocking command that a shard returns later than this is assumed to have been blocked there. */
const refusalMsMax = 500;
/** For how long a client shares no link after a retry, and after a large reply. More are likely to follow. */
const exclusiveAfterRetryMs = 1_000;
const exclusiveAfterLargeReplyMs = 30_000;

/**
 * Sends the commands of one client to their shards, and writes the replies in command order.
 *
 * Commands on one key stay in order because they use one link: the map is not replaced while any is outstanding.
 * If a shard refuses a command, no further one is accepted. Once all others have returned, the refused ones are
 * sent again in order, by the current map.
 */
export class Forwarder implements Forwarding, LaneOwner, ShareOwner {
  readonly isShared = false;
  /** The other shards that the client has written to, for WAIT. */
  readonly writtenShards: Set<number> = new Set();
  /** The number of outstanding commands whose messages this member has yet to publish. */
  publishing = 0;
  watchLinks: Map<number, ShardLink> | undefined;
  readonly #parts: ShardParts;
  readonly #links: Links;
  readonly #sharing: Sharing;
  readonly #connection: Connection;
  readonly #jobs = new Fifo<Job>();
  readonly #lanes = new Map<number, ShardLane>();
  /** A shard has a lane or a share, never both. */
  readonly #shares = new Map<number, Share>();
  /** Until when the client shares no link, in monotonic ms. */
  #exclusiveUntilMs = Number.NEGATIVE_INFINITY;
  #map: readonly ShardInfo[] = [];
  /** The number of parts whose result is outstanding. */
  #outstanding = 0;
  #requestBytes = 0;
  /** The size of the complete replies that wait for an earlier one. */
  #replyBytes = 0;
  #mustRetry = false;
  /** Whether a retry is scheduled or running. */
  #isRetrying = false;
  /** The shards that have refused a command since the last retry. Undefined stands for a gap in the map. */
  readonly #doubted = new Set<number | undefined>();
  /** The number of retries since the last reply. */
  #retries = 0;
  /** When the last retry was sent, in monotonic ms. */
  #retriedMs = 0;
  readonly #held: WaitList;
  #hasLeft = false;
  #isUnblocking = false;

  constructor(parts: ShardParts, links: Links, sharing: Sharing, connection: Connection) {
    this.#parts = parts;
    this.#links = links;
    this.#sharing = sharing;
    this.#connection = connection;
    this.#held = new WaitList(parts.server.clock, "forwarding");
    connection.state.watched.onClear = () => this.#releaseWatchLinks();
  }

  get isBusy(): boolean {
    return this.#jobs.size > 0;
  }

  /** Whether the next command has to wait. */
  get isFull(): boolean {
    const isLarge = this.#requestBytes + this.#replyBytes >= limits.forwardedBytesMax;
    return this.#mustRetry || isLarge || this.#jobs.size >= limits.forwardedCommandsMax;
  }

  get heldBytes(): number {
    let bytes = this.#requestBytes + this.#replyBytes + this.#jobs.size * jobBytes;
    for (const { link } of this.#lanes.values()) bytes += link?.partialBytes ?? 0;
    return bytes;
  }

  /** Holds the client's next command because of `isFull`. If an earlier one fails, that counts toward its timeout. */
  hold(): typeof HOLD {
    return this.#held.add(this.#connection);
  }

  add(job: Job): void {
    assert(!this.#mustRetry, "no command is accepted between a refusal and its retry");
    assert(!(job.mayBlock && this.isBusy), "a blocking command is the only outstanding one");
    if (!this.isBusy) this.#updateMap();
    this.#enqueue(job);
    this.#send(job);
  }

  /** Adds a job that a shard has already refused. */
  addRefused(job: Job): void {
    assert(!this.isBusy, "no command is forwarded while the replica has one of the same client");
    this.#enqueue(job);
    this.#mustRetry = true;
    this.#retrySoon();
  }

  resume(): void {
    for (const lane of this.#lanes.values()) if (this.wantsMore(lane)) lane.link?.resume();
  }

  async unblock(isError: boolean): Promise<boolean | string> {
    const { requests } = this.#parts;
    const asked = [...this.#lanes.values()].map(async ({ link }) => {
      if (link === undefined) return false;
      const { peer, shard } = link.target;
      const fields = { id: link.clientId, isError };
      const reply = await (peer === ""
        ? requests.askOwn("unblock", fields)
        : requests.ask([peer], shard, "unblock", fields));
      return reply.outcome;
    });
    return Promise.all(asked).then(
      (outcomes) => outcomes.find((outcome) => outcome !== false) ?? false,
      ({ message }: Error) =>
        `CLUSTERDOWN the shard at which the client is blocked did not reply: ${message}`,
    );
  }

  /** Ends a blocked command with MOVED, because this member departs. Returns false if there is none. */
  redirectBlocked(): boolean {
    const job = this.#jobs.peek();
    if (!(job instanceof BlockingJob)) return false;
    if (this.#isUnblocking) return true;
    this.#isUnblocking = true;
    void this.unblock(true).then(() => {
      this.#isUnblocking = false;
    });
    return true;
  }

  leave(): void {
    this.#hasLeft = true;
    if (this.#jobs.peek()?.mayBlock) for (const lane of [...this.#lanes.values()]) lane.cancel();
    this.resume();
  }

  // Implementation of LaneOwner and ShareOwner

  get map(): readonly ShardInfo[] {
    return this.#map;
  }

  emptied({ shard }: ShardLane): void {
    this.#lanes.delete(shard);
  }

  shareEnded({ first }: Share): void {
    this.#shares.delete(first.shard);
  }

  laneTo(shard: number): ShardLane {
    let lane = this.#lanes.get(shard);
    if (lane === undefined) {
      lane = new ShardLane(shard, this, this.#links, this.#parts);
      this.#lanes.set(shard, lane);
    }
    return lane;
  }

  finished(job: Job, shard: number, isRefused: boolean): void {
    if (--job.outstanding === 0) this.#settle(job);
    if (isRefused || (job.outstanding === 0 && job.reply === undefined)) {
      if (job.mayBlock) this.#excludeBlockedTime(job);
      this.#mustRetry = true;
      this.#doubted.add(isRefused ? shard : undefined);
      // The retry waits for all outstanding parts, including those on a paused link.
      this.resume();
    }
    this.#deliver();
    if (--this.#outstanding === 0 && this.#mustRetry) this.#retrySoon();
  }

  /** Replies are not read faster than the client reads them, except those that all others wait for. */
  wantsMore(lane: ShardLane): boolean {
    const connection = this.#connection;
    if (connection.isGone) return true;
    if (connection.memory.waitingBytes > limits.outputHighWaterBytes) return false;
    if (Math.max(this.#replyBytes, lane.link?.partialBytes ?? 0) > limits.outputHighWaterBytes)
      connection.count();
    return (
      this.#replyBytes <= limits.outputHighWaterBytes || this.#mustRetry || lane.oldest === this.#jobs.peek()
    );
  }

  /** The time for which a command was blocked at a shard does not count toward the timeout for finding one. */
  #excludeBlockedTime(job: Job): void {
    const nowMs = this.#parts.server.clock.monotonicMs();
    if (job.startMs > job.blocksUntilMs) return;
    if (nowMs - this.#retriedMs > refusalMsMax) this.#retries = 0;
    if (this.#retries === 0) job.startMs = nowMs;
  }

  #updateMap(): void {
    assert(
      this.#lanes.size + this.#shares.size === 0,
      "the map is replaced only while no command is outstanding",
    );
    this.#map = this.#parts.directory.map;
  }

  #enqueue(job: Job): void {
    const { hold } = this.#connection;
    const followsFailure = hold.errorOf("forwarding") !== undefined;
    job.startMs = followsFailure ? hold.sinceMs : this.#parts.server.coarseMs;
    if (!followsFailure) hold.restartTimeout();
    this.#jobs.push(job);
    if (job.publishes) this.publishing++;
    this.#requestBytes += job.requestBytes;
  }

  #send(job: Job): void {
    for (const part of job.plan(this.#map)) {
      const { shard } = part;
      if (this.#sendPart(job, part)) {
        job.outstanding++;
        this.#outstanding++;
      } else {
        this.#mustRetry = true;
        this.resume();
      }
      if (job.isWrite && shard !== this.#parts.own.number) this.writtenShards.add(shard);
    }
  }

  /** Returns false if the part could overtake commands on a shared link. It then counts as refused. */
  #sendPart(job: Job, part: Part): boolean {
    const { shard } = part;
    let lane = this.#lanes.get(shard);
    if (lane === undefined) {
      const share = this.#shares.get(shard);
      if (this.#mayShare(job)) {
        if (share === undefined) this.#shares.set(shard, this.#sharing.begin(this, job));
        if (share === undefined || share.add(job)) return true;
      }
      lane = share === undefined ? this.laneTo(shard) : share.withdraw();
    }
    lane?.send(job, part);
    return lane !== undefined;
  }

  /** A command that was held has an earlier deadline, which must not apply to other clients. */
  #mayShare(job: Job): job is SingleJob {
    const { server, own } = this.#parts;
    return (
      job instanceof SingleJob &&
      job.isShareable &&
      job.shard !== own.number &&
      !this.watchLinks?.has(job.shard) &&
      this.#connection.hold.errorOf("forwarding") === undefined &&
      this.#jobs.size <= limits.sharedCommandsMax &&
      server.coarseMs > this.#exclusiveUntilMs
    );
  }

  #suspendSharing(forMs: number): void {
    this.#exclusiveUntilMs = Math.max(this.#exclusiveUntilMs, this.#parts.server.coarseMs + forMs);
  }

  #settle(job: Job): void {
    job.settle();
    const bytes = job.reply?.length ?? 0;
    this.#replyBytes += bytes;
    if (bytes > limits.sharedBytesMax) this.#suspendSharing(exclusiveAfterLargeReplyMs);
  }

  #deliver(): void {
    const connection = this.#connection;
    for (let job = this.#jobs.peek(); job?.reply !== undefined; job = this.#jobs.peek()) {
      this.#jobs.shift();
      this.#releaseWatchLinks();
      this.#requestBytes -= job.requestBytes;
      this.#replyBytes -= job.reply.length;
      this.#retries = 0;
      if (this.#held.size > 0 && isUnavailable(job.reply)) this.#held.fail(errorOf(job.reply));
      if (job.publishes) this.publishing--;
      const reply = job.complete(job.reply);
      if (!connection.isGone) this.#answer(job, job.mayBlock ? this.#redirected(job, reply) : reply);
    }
    if (!this.isFull) this.#held.release();
  }

  /** Returns the reserved links to the pool once the client watches no key, and its EXEC has the reply. */
  #releaseWatchLinks(): void {
    const { watchLinks } = this;
    if (watchLinks === undefined || this.isBusy) return;
    if (this.#connection.state.watched.size > 0 && !this.#connection.isGone) return;
    this.watchLinks = undefined;
    for (const link of watchLinks.values()) this.#links.release(link);
  }

  #answer({ mayBlock, trackedRead, beforeReply }: Job, reply: Buffer): void {
    const connection = this.#connection;
    beforeReply?.(!isError(reply));
    // A canceled blocking command gets no reply, as at a single node.
    if (!isError(reply)) connection.out.raw(reply);
    else if (!(mayBlock && this.#hasLeft)) connection.out.countedError(errorOf(reply));
    if (trackedRead !== undefined) this.#parts.server.tracking.endForwarded(trackedRead);
    connection.answered();
  }

  /** Returns MOVED in place of the reply to a command that `redirectBlocked` has ended. */
  #redirected(job: Job, reply: Buffer): Buffer {
    const isLeaving =
      this.#connection.state.hasClusterSemantics && this.#parts.server.clusterClients.isLeaving;
    return isLeaving &&
      job instanceof BlockingJob &&
      isError(reply) &&
      errorOf(reply).startsWith("UNBLOCKED ")
      ? Buffer.from(`-${movedForCluster(this.#parts, job.min)}\r\n`)
      : reply;
  }

  /** The first retry is immediate, because a shard holds commands until its split is decided. */
  #retrySoon(): void {
    if (this.#isRetrying) return;
    this.#isRetrying = true;
    const { server, directory } = this.#parts;
    const retries = this.#retries++;
    const doubted = [...this.#doubted];
    this.#doubted.clear();
    if (retries === 0) {
      server.clock.nextTurn(() => this.#retry());
      return;
    }
    const delayMs = Math.min((retries - 1) * retryStepMs, retryMsMax);
    const refreshed = Promise.all(doubted.map((shard) => directory.refresh(shard)));
    void withTimeout(server.clock, refreshMsMax, refreshed).then(() =>
      server.clock.after(delayMs, () => this.#retry()),
    );
  }

  #retry(): void {
    assert(this.#outstanding === 0, "refused commands are sent again only after all others have returned");
    const { server } = this.#parts;
    const { writeTimeoutMs } = server.settings;
    const lateMs =
      server.clock.monotonicMs() - (server.replica.pauses?.extend(writeTimeoutMs) ?? writeTimeoutMs);
    // A command may have spent its time at a member that has failed since, so the first retry is always made.
    const mayTimeOut = this.#retries > 1;
    this.#updateMap();
    this.#suspendSharing(exclusiveAfterRetryMs);
    this.#mustRetry = false;
    this.#retriedMs = server.clock.monotonicMs();
    for (const job of [...this.#jobs]) {
      if (job.reply !== undefined) continue;
      // A write that had to leave a shared link is executed even if its client has disconnected since.
      const isAbandoned = this.#hasLeft && (mayTimeOut || job.mayBlock || !job.isWrite);
      if (isAbandoned || (mayTimeOut && job.startMs < lateMs))
        job.fail("CLUSTERDOWN no shard serves these slots at the moment: this was not applied, try again");
      else this.#send(job);
      if (job.outstanding > 0) continue;
      this.#settle(job);
      if (job.reply === undefined) this.#mustRetry = true;
    }
    this.#isRetrying = false;
    this.#deliver();
    if (this.#mustRetry && this.#outstanding === 0) this.#retrySoon();
  }
}

function isUnavailable(reply: Buffer): boolean {
  return isError(reply) && /^(CLUSTERDOWN|UNKNOWN_OUTCOME) /.test(errorOf(reply));
}
