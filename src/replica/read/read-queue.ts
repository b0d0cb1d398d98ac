import { limits } from "../../base/limits.ts";
import { reached } from "../../base/reached.ts";
import { isQuick } from "../../engine/commands/index.ts";
import {
  isLongRead,
  mayMissExpiry,
  mayReadAhead,
  waitsForLongWrite,
} from "../../engine/commands/long-reads.ts";
import type { Engine } from "../../engine/engine.ts";
import type { Clock } from "../../platform/clock.ts";
import { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import type { ClusterTime } from "../apply/cluster-time.ts";
import type { ApplyProgress } from "../apply/progress.ts";
import type { Origin, Request } from "../contract.ts";
import { tooFewAnswers } from "../errors.ts";
import { executeRead, executeReadBeforeExpiry, isPerformedByOrigin } from "../execute.ts";
import { pipelineGapMs } from "../hold.ts";
import { tickMs } from "../tick.ts";
import type { Batch } from "../write/batch.ts";
import type { WriteQueue } from "../write/write-queue.ts";
import type { LongReads } from "./long-reads.ts";
import { MovedReads } from "./moved-reads.ts";
import { type Consistency, isLinearizable, ReadGroup } from "./read-group.ts";

export interface ReadQueueHost {
  /** Asks for a call of `seal` and `run` at the end of this event loop iteration. */
  turnSoon(): void;
  /** Returns how much longer it is cheaper to wait for a commit of this member's writes than to ask for a read index, or 0. */
  commitWaitMs(): number;
  /** Obtains the read index of a sealed group. */
  needsIndex(group: ReadGroup): void;
  /** Called when a read waits for a log entry with the current time, which removes expired keys. */
  needsTime(): void;
}

export interface ReadQueueParts {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly time: ClusterTime;
  readonly progress: ApplyProgress;
  readonly writes: WriteQueue;
  readonly longReads: LongReads;
  /** Maximum total size of the reads. */
  readonly bytesMax: number;
  readonly host: ReadQueueHost;
}

interface QueuedRead {
  readonly group: ReadGroup;
  readonly command: Command;
  /** The position of the request in `group.requests`. */
  readonly offset: number;
  next: QueuedRead | undefined;
}

/** The queued reads of one origin, in order. */
interface OriginQueue {
  first: QueuedRead;
  last: QueuedRead;
  /** The batch with the origin's last earlier command, if that was not answered when the first read arrived. */
  readonly after: Batch | undefined;
  /** Whether a long read was found. That is checked only when a write follows. */
  hasLongRead: boolean;
  /** The time of the last applied entry when the first read found an expired key; -1 if it has not. */
  overdueAtMs: number;
}

/**
 * The reads that cannot be answered immediately. They need no log entry, and wait only for the entries up to their read index.
 *
 * The unanswered commands of an origin are always some in the write queue, followed by some here. A read waits until
 * the former are answered, and a later write takes the reads with it into its batch (`moveToBatch`). So each origin's
 * commands are executed and answered in order, although neither queue knows the order of the other.
 */
export class ReadQueue {
  readonly #parts: ReadQueueParts;
  readonly #origins = new Map<Origin, OriginQueue>();
  /** The groups with unanswered reads, oldest first, and those of them that are not sealed. */
  #groups: ReadGroup[] = [];
  #open: ReadGroup[] = [];
  #hasDeferralTimer = false;
  #bytes = 0;
  readonly #moved = new MovedReads();
  readonly #args = new Arguments();

  constructor(parts: ReadQueueParts) {
    this.#parts = parts;
  }

  get isIdle(): boolean {
    return this.#groups.length === 0;
  }

  get isFull(): boolean {
    return this.#bytes > this.#parts.bytesMax;
  }

  /** When the oldest unanswered read arrived, in monotonic ms; Infinity if there is none. */
  get oldestMs(): number {
    return this.#groups[0]?.sinceMs ?? Number.POSITIVE_INFINITY;
  }

  has(origin: Origin): boolean {
    return this.#origins.size > 0 && this.#origins.has(origin);
  }

  /** Returns the number of other origins that have queued reads. */
  countOthersThan(origin: Origin | undefined): number {
    return this.#origins.size - (origin !== undefined && this.has(origin) ? 1 : 0);
  }

  /** Whether an origin has a read that would delay the log entries after it if it moved into a batch. */
  hasLongRead(origin: Origin): boolean {
    const queued = this.#origins.size > 0 ? this.#origins.get(origin) : undefined;
    if (queued === undefined) return false;
    const args = this.#args;
    for (let read: QueuedRead | undefined = queued.first; read && !queued.hasLongRead; read = read.next)
      queued.hasLongRead = this.isLong(read.command, args, read.group.requests.read(read.offset, args));
    args.release();
    return queued.hasLongRead;
  }

  /** Predicts whether a read will run in time slices. A query may have to wait for a build that a queued write starts. */
  isLong(command: Command, args: Arguments, db: number): boolean {
    const { engine, writes } = this.#parts;
    return (command.group === "search" && writes.changesIndexes) || isLongRead(engine, command, args, db);
  }

  add({ command, args, db, origin }: Request, consistency: Consistency): void {
    const group = this.#join(consistency);
    const read = { group, command, offset: group.requests.add(args, db), next: undefined };
    const bytes = group.requests.length - read.offset + readOverheadBytes;
    group.bytes += bytes;
    this.#bytes += bytes;
    const queued = this.#origins.get(origin);
    if (queued === undefined) {
      const after = this.#parts.writes.lastBatchOf(origin);
      this.#origins.set(origin, { first: read, last: read, after, hasLongRead: false, overdueAtMs: -1 });
      return;
    }
    queued.last.next = read;
    queued.last = read;
  }

  /** Lets the timeout of an origin's last read count from an earlier time, since which it had been held. */
  backdate(origin: Origin, sinceMs: number): void {
    const group = this.#origins.get(origin)?.last.group;
    if (group !== undefined) group.sinceMs = Math.min(group.sinceMs, sinceMs);
  }

  /** Calls `done` once the state is as recent as a read with this consistency needs it: with "", or with an error. */
  barrier(consistency: Consistency, done: (error: string) => void): void {
    this.#join(consistency).barriers.push(done);
  }

  /** Moves an origin's reads to the open batch of the write queue, to which its next write is about to be added. */
  moveToBatch(origin: Origin): void {
    if (!this.has(origin)) return;
    reached("reads-join-a-write");
    const { writes, clock } = this.#parts;
    const { first, after } = this.#origins.get(origin)!;
    const batch = writes.open;
    const recentMs = clock.monotonicMs() - pipelineGapMs;
    this.#origins.delete(origin);
    let sinceMs = Number.NEGATIVE_INFINITY;
    for (let read: QueuedRead | undefined = first; read !== undefined; read = read.next) {
      // Another client may have backdated a later group, whose error must not overtake the earlier replies.
      sinceMs = Math.max(sinceMs, read.group.sinceMs);
      if (sinceMs < recentMs) this.#moved.add({ origin, sinceMs, after, batch, item: batch.count });
      writes.addRead(this.#args, read.group.requests.read(read.offset, this.#args), origin);
      read.group.pending--;
    }
    this.#args.release();
  }

  /** Closes the groups of this event loop iteration, and requests their read indexes. */
  seal(): void {
    if (this.#open.length > 0) {
      const timeMs = this.#parts.time.estimate();
      for (const group of this.#open) group.seal(timeMs);
      this.#open = [];
    }
    if (!this.#isIndexDue()) return;
    for (const group of this.#groups) {
      if (!group.isDeferred) continue;
      group.isIndexRequested = true;
      this.#parts.host.needsIndex(group);
    }
  }

  /**
   * Whether a group must request its read index now. While a commit is near, the reads wait to share one request, or need
   * none because the next batch confirms them. A timer ends that wait in case the commit does not come.
   */
  #isIndexDue(): boolean {
    if (!this.#groups.some(isDeferred)) return false;
    const { clock, host } = this.#parts;
    const waitMs = host.commitWaitMs();
    if (waitMs > 0 && !this.#hasDeferralTimer) {
      this.#hasDeferralTimer = true;
      clock.after(Math.ceil(waitMs), () => {
        this.#hasDeferralTimer = false;
        if (this.#isIndexDue()) host.turnSoon();
      });
    }
    return waitMs === 0;
  }

  /** Answers the reads that are ready, for at most `sliceMs`. */
  run(sliceMs: number = limits.applyMsPerTurn): void {
    if (this.#groups.length === 0) return;
    const { clock, host } = this.#parts;
    let isAnyReady = false;
    for (const group of this.#groups) if (this.#advance(group)) isAnyReady = true;
    if (isAnyReady && !this.#answerOrigins(clock.monotonicMs() + sliceMs)) host.turnSoon();
    if (this.#isIndexDue()) host.turnSoon();
    this.#args.release();
    this.#groups = this.#groups.filter(this.#retain);
  }

  /** Whether a group is still needed. If not, releases its memory. */
  readonly #retain = (group: ReadGroup): boolean => {
    const isNeeded = group.pending > 0 || this.#open.includes(group);
    if (!isNeeded) this.#bytes -= group.bytes;
    return isNeeded;
  };

  /** Times out the reads that arrived before `beforeMs`. With `isLeaderless`, also those that need a leader. */
  expire(beforeMs: number, isLeaderless: boolean): void {
    this.#moved.expire(beforeMs);
    for (const group of this.#groups)
      if (group.sinceMs <= beforeMs || (isLeaderless && group.needsLeader)) group.timeOut();
  }

  /** Answers all reads with an error. Those that follow a running time-sliced read get it after that reply. */
  failAll(error: string): void {
    this.#open = [];
    for (const group of this.#groups) group.abandon(error);
    this.run(Number.POSITIVE_INFINITY);
  }

  #join(wanted: Consistency): ReadGroup {
    const group = this.#openGroupOf(wanted);
    group.pending++;
    return group;
  }

  #openGroupOf(wanted: Consistency): ReadGroup {
    const { clock, host, writes } = this.#parts;
    for (const group of this.#open) if (group.matches(wanted, writes.open)) return group;
    const nowMs = clock.monotonicMs();
    let group = this.#groups.at(-1);
    // The reads of a group time out together, so they must have arrived within a tick.
    if (group?.isDeferred && group.matches(wanted, writes.open) && nowMs - group.sinceMs < tickMs)
      group.reopen();
    else {
      group = new ReadGroup(wanted, nowMs, writes.open);
      this.#groups.push(group);
    }
    this.#open.push(group);
    host.turnSoon();
    return group;
  }

  /** Confirms a group if possible, and ends its barriers. Returns whether its reads may be answered. */
  #advance(group: ReadGroup): boolean {
    const { progress } = this.#parts;
    // A lease proves that the data is recent only as long as no clock has stopped.
    if (group.confirm(progress.applied.index) && !group.isCurrent && group.mode !== "lease")
      progress.freshMs = Math.max(progress.freshMs, group.sinceMs);
    if (group.barriers.length > 0) {
      const isPassed = group.isConfirmed && !this.#isOverdue(group);
      if (group.isConfirmed && !isPassed) this.#awaitExpiry(group);
      if (isPassed || group.error !== undefined) {
        group.pending -= group.barriers.length;
        for (const done of group.barriers.splice(0)) done(isPassed ? "" : this.#errorOf(group));
      }
    }
    return group.isConfirmed || group.error !== undefined;
  }

  /** Returns false if the time slice has ended first. */
  #answerOrigins(untilMs: number): boolean {
    const { clock, longReads } = this.#parts;
    const origins = this.#origins;
    let count = 0;
    for (const [origin, queued] of origins) {
      if (queued.after?.isDone === false) continue;
      // A reply may cause a write, which moves the origin's other reads to its batch. So check before each read.
      while (origins.get(origin) === queued && !longReads.has(origin)) {
        const { command } = queued.first;
        if (!this.#answerFirst(origin, queued)) break;
        if ((++count % readsPerClockCheck !== 0 && isQuick(command)) || clock.monotonicMs() < untilMs)
          continue;
        // Origins take turns, or one long pipeline would use every time slice.
        if (origins.get(origin) === queued && origins.delete(origin)) origins.set(origin, queued);
        return false;
      }
    }
    return true;
  }

  /** Answers or starts the first read of an origin. Returns false if it has to wait. */
  #answerFirst(origin: Origin, queued: OriginQueue): boolean {
    const { group, command, next } = queued.first;
    const isWanted = !origin.isGone || isPerformedByOrigin(command);
    const rest = isWanted ? group.isConfirmed && this.#execute(origin, queued) : true;
    if (rest === false && group.error === undefined) return false;
    group.pending--;
    queued.overdueAtMs = -1;
    if (next === undefined) this.#origins.delete(origin);
    else queued.first = next;
    if (typeof rest === "function") this.#parts.longReads.add(origin, rest);
    else if (!origin.isGone) {
      if (!rest) origin.out.error(this.#errorOf(group));
      origin.answered();
    }
    return true;
  }

  /** Executes the first read of an origin unless it has to wait. The result is that of `executeRead`. */
  #execute(origin: Origin, queued: OriginQueue): ReturnType<typeof executeRead> {
    const { engine } = this.#parts;
    const { group, command, offset } = queued.first;
    const timeMs = this.#parts.time.readTimeOf(group.timeMs);
    const isOverdue = engine.now < timeMs && engine.isDue(timeMs);
    if (isOverdue && queued.overdueAtMs === engine.now) return false;
    const args = this.#args;
    const db = group.requests.read(offset, args);
    if (waitsForLongWrite(engine, command, db)) return false;
    const mayWait = isLinearizable(group.mode);
    if (!isOverdue || (!mayWait && isPerformedByOrigin(command)))
      return executeReadBeforeExpiry(engine, command, args, db, origin, timeMs);
    if (!mayWait && mayReadAhead(command))
      return engine.executor.readAhead(command, args, db, origin.out, timeMs);
    const rest =
      !mayMissExpiry(engine, command) && executeRead(engine.executor, command, args, db, origin, timeMs);
    if (rest !== false) return rest;
    queued.overdueAtMs = engine.now;
    this.#awaitExpiry(group);
    return false;
  }

  /** Whether something had expired when a group was sealed, and no applied entry has that time yet. */
  #isOverdue(group: ReadGroup): boolean {
    const { engine, time } = this.#parts;
    const timeMs = time.readTimeOf(group.timeMs);
    return isLinearizable(group.mode) && engine.now < timeMs && engine.isDue(timeMs);
  }

  #awaitExpiry(group: ReadGroup): void {
    reached("deadline-passed");
    if (!group.awaitsExpiry) this.#parts.host.needsTime();
    group.awaitsExpiry = true;
  }

  /** Returns the error of a failed group, and records the failure for this member's readiness. */
  #errorOf({ error }: ReadGroup): string {
    const { writes, clock } = this.#parts;
    // A read quorum that only one client has asked for must not make the member unready.
    if (error !== tooFewAnswers) writes.failedMs = clock.monotonicMs();
    return error!;
  }
}

function isDeferred(group: ReadGroup): boolean {
  return group.isDeferred;
}

/** The heap memory of a `QueuedRead`. */
const readOverheadBytes = 64;
/** Number of fast reads between two checks of the clock. */
const readsPerClockCheck = 64;
