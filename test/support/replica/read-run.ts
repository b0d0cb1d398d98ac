import { BufferPool } from "../../../src/base/memory/buffer-pool.ts";
import { ReplyWriter } from "../../../src/protocol/reply-writer.ts";
import { ClusterTime } from "../../../src/replica/apply/cluster-time.ts";
import { type AppliedState, ApplyProgress } from "../../../src/replica/apply/progress.ts";
import { DONE, type Origin, type ReadOptions, type Verdict } from "../../../src/replica/contract.ts";
import { HOLD, Hold } from "../../../src/replica/hold.ts";
import type { LeasedReads } from "../../../src/replica/read/leased-reads.ts";
import type { ReadGroup } from "../../../src/replica/read/read-group.ts";
import type { ReadQueue, ReadQueueHost } from "../../../src/replica/read/read-queue.ts";
import { Reads } from "../../../src/replica/read/reads.ts";
import type { Batch } from "../../../src/replica/write/batch.ts";
import type { WriteQueue } from "../../../src/replica/write/write-queue.ts";
import {
  argumentsOf,
  commandOf,
  decode,
  type EngineClient,
  newestClient,
  show,
  type Word,
} from "../engine/harness.ts";
import { TurnClock } from "../server/turn-clock.ts";
import { newWriteQueue, words } from "./write-queue.ts";

// Allocating new buffers would take longer than most reads.
const pool = new BufferPool(64 * 1024);
const defaults: ReadOptions = { readMode: "linearizable", readQuorum: 0, readLagMs: 0 };

/** The reads of a member whose Raft core and event loop the test controls. The key "k" has the value "v". */
export class ReadRun implements ReadQueueHost {
  readonly clock: TurnClock = new TurnClock();
  readonly store: EngineClient = newestClient();
  readonly writes: WriteQueue = newWriteQueue(this.clock);
  readonly progress: ApplyProgress = new ApplyProgress({ term: 1, index: 0 } as AppliedState);
  readonly reads: Reads;
  readonly queue: ReadQueue;
  /** The groups that have requested a read index. */
  readonly requested: ReadGroup[] = [];
  timeRequests = 0;
  wantsTurn = false;
  holdsLease = false;
  nextCommitMs = 0;

  constructor(bytesMax: number = 1_000_000) {
    const { clock, store, writes, progress } = this;
    const { engine } = store;
    store.run("SET", "k", "v");
    const time = new ClusterTime(clock, engine, false);
    const leased = { admit: () => this.holdsLease } as LeasedReads;
    this.reads = new Reads({ engine, clock, time, progress, writes, leased, bytesMax, host: this });
    this.queue = this.reads.queue;
  }

  /** Sends a read from a new client. */
  read(line: string | readonly Word[], options: Partial<ReadOptions> = {}): Reader {
    return new Reader(this).read(line, options);
  }

  /** Returns an array that receives the result of a barrier. */
  barrier(options: Partial<ReadOptions> = {}): string[] {
    const results: string[] = [];
    this.reads.barrier({ ...defaults, ...options }, (error) => results.push(error));
    return results;
  }

  /** Ends an event loop iteration. */
  turn(): void {
    this.wantsTurn = false;
    this.queue.seal();
    this.queue.run();
  }

  /** Like `turn`, and answers all requests for a read index. */
  confirm(readIndex: number = 0): void {
    this.queue.seal();
    for (const group of this.requested.splice(0)) group.readIndex = readIndex;
    this.turn();
  }

  /** Applies a log entry with the current time. */
  applyTime(): void {
    this.store.engine.advance(this.clock.wallMs(), 100);
    this.turn();
  }

  /** Proposes the open batch. */
  propose(): Batch {
    const batch = this.writes.seal(this.clock.wallMs());
    batch.proposed();
    return batch;
  }

  turnSoon(): void {
    this.wantsTurn = true;
  }

  commitWaitMs(): number {
    return this.nextCommitMs;
  }

  needsIndex(group: ReadGroup): void {
    this.requested.push(group);
  }

  needsTime(): void {
    this.timeRequests++;
  }
}

/** A client of a `ReadRun`. */
export class Reader implements Origin {
  readonly out: ReplyWriter = new ReplyWriter(pool);
  readonly hold: Hold = new Hold(() => {});
  readonly replies: string[] = [];
  /** The result of submitting the last read. */
  verdict: Verdict | undefined;
  isGone = false;
  performed = 0;
  onAnswered: (() => void) | undefined;
  readonly #run: ReadRun;
  #sent = 0;

  constructor(run: ReadRun) {
    this.#run = run;
  }

  get isWaiting(): boolean {
    return this.#sent > this.replies.length;
  }

  read(line: string | readonly Word[], options: Partial<ReadOptions> = {}): this {
    const all = typeof line === "string" ? line.split(" ") : line;
    const request = { command: commandOf(all), args: argumentsOf(all), db: 0, writeQuorum: 0 };
    this.verdict = this.#run.reads.submit({ ...request, origin: this, ...defaults, ...options });
    if (this.verdict !== HOLD) this.#sent++;
    if (this.verdict === DONE) this.answered();
    return this;
  }

  write(): this {
    this.#run.queue.moveToBatch(this);
    this.#run.writes.addWrite(words("SET k new"), 0, this, 0);
    this.#sent++;
    return this;
  }

  perform(): void {
    this.performed++;
    this.out.ok();
  }

  answered(): void {
    this.replies.push(decode(this.out).map(show).join());
    this.onAnswered?.();
  }

  progressed(): void {}
}
