import { Prng } from "../../../sim/prng.ts";
import { Engine } from "../../../src/engine/engine.ts";
import { encodeArguments } from "../../../src/engine/executor/transaction.ts";
import type { PagePool } from "../../../src/engine/storage/memory/pages.ts";
import { DataDirectory } from "../../../src/log/directory/data-directory.ts";
import type { ClusterIdentity } from "../../../src/log/directory/identity.ts";
import type { RetentionSettings } from "../../../src/log/retention/retention.ts";
import type { Clock, Timer } from "../../../src/platform/clock.ts";
import type { Disk } from "../../../src/platform/disk/disk.ts";
import { type Logger, silentLogger } from "../../../src/platform/logger.ts";
import type { Random } from "../../../src/platform/random.ts";
import { commandOf } from "../../../src/protocol/commands/table.ts";
import { ReplyWriter } from "../../../src/protocol/reply-writer.ts";
import {
  DONE,
  type Origin,
  type ReadMode,
  type Replica,
  type Request,
} from "../../../src/replica/contract.ts";
import { DurableMember } from "../../../src/replica/durable-member.ts";
import type { DurableOptions } from "../../../src/replica/durable-options.ts";
import { HOLD, Hold } from "../../../src/replica/hold.ts";
import { nextTurn, testClock } from "../test-clock.ts";

export interface RunOptions extends Partial<DurableOptions> {
  readonly retention?: RetentionSettings;
  readonly clock?: Clock;
  readonly random?: Random;
  readonly nodeId?: string;
  /** The cluster identity for a new data directory, which all members share. */
  readonly identity?: ClusterIdentity;
  /** The pool from which the engine allocates all its memory. */
  readonly pages?: PagePool;
  readonly logger?: Logger;
  /** Called before the member loads its data. */
  readonly beforeStart?: (run: DurableRun, nodeId: string) => void;
  /** The data directory, "/data" by default. */
  readonly directory?: string;
}

const usualOptions: DurableOptions = { fsync: "always", snapshotLogBytes: 0 };

/**
 * A durable cluster member without a network server. It runs on any `Disk`, and can be killed at any moment.
 */
export class DurableRun {
  readonly engine: Engine;
  readonly durable: DurableMember;
  readonly clock: Clock;

  private constructor(engine: Engine, durable: DurableMember, clock: Clock) {
    this.engine = engine;
    this.durable = durable;
    this.clock = clock;
  }

  /** Recovers the state from `disk` and starts the member. Rejects if recovery fails. */
  static async start(disk: Disk, options: RunOptions = {}): Promise<DurableRun> {
    const { clock = new MortalClock(), random = new Prng(1), logger = silentLogger } = options;
    const directory = await DataDirectory.open({
      disk,
      directory: options.directory ?? "/data",
      nodeId: options.nodeId ?? "n1",
      cluster: options.identity,
      retention: options.retention,
      clock,
      random,
      logger,
    });
    const engine = new Engine(directory.identity.hashKey, options.pages);
    const durable = new DurableMember(engine, directory, clock, logger, { ...usualOptions, ...options });
    const run = new DurableRun(engine, durable, clock);
    options.beforeStart?.(run, directory.identity.nodeId);
    await durable.start();
    return run;
  }

  /** Creates a client of this member. */
  client(): TestClient {
    return new TestClient(this.durable);
  }

  close(saves: boolean = false): Promise<void> {
    return this.durable.close(saves);
  }

  /** Simulates killing the process: none of its timers or callbacks run any more. */
  die(): void {
    (this.clock as MortalClock).die();
  }
}

/** The target of a `TestClient`: a durable member, or a test's own replica. */
export interface Answering {
  readonly member: Pick<Replica, "submit">;
}

/** Sends commands to a member, as a connection would. Calls that are not awaited form a pipeline. */
export class TestClient implements Origin {
  readonly out: ReplyWriter = new ReplyWriter();
  readonly hold: Hold = new Hold(() => this.#submit());
  isGone = false;
  /** The selected database. The next fields are the client's consistency settings. */
  db = 0;
  readMode: ReadMode = "linearizable";
  readLagMs = 0;
  writeQuorum = 0;
  sessionPrefix: Request["sessionPrefix"];
  readonly #answering: Answering;
  readonly #unsubmitted: Request[] = [];
  /** The callbacks of all unanswered commands, in order. */
  readonly #resolvers: ((reply: string) => void)[] = [];

  constructor(answering: Answering) {
    this.#answering = answering;
  }

  /**
   * Sends a command, and resolves with its RESP reply in a later event loop iteration. Never resolves if the
   * member dies first.
   */
  async call(...words: readonly (string | Buffer)[]): Promise<string> {
    const reply = await this.#send(words);
    await nextTurn();
    return reply;
  }

  #send(words: readonly (string | Buffer)[]): Promise<string> {
    const args = encodeArguments(words.map((word) => Buffer.from(word as string)));
    const command = commandOf(args);
    const { db, readMode, readLagMs, writeQuorum, sessionPrefix } = this;
    this.#unsubmitted.push({
      command,
      args,
      origin: this,
      ...{ db, readMode, readQuorum: 0, readLagMs, writeQuorum, sessionPrefix },
    });
    return new Promise((resolve) => {
      this.#resolvers.push(resolve);
      if (this.#unsubmitted.length === 1) this.#submit();
    });
  }

  #submit(): void {
    while (this.#unsubmitted.length > 0) {
      const verdict = this.#answering.member.submit(this.#unsubmitted[0]!);
      if (verdict === HOLD) return;
      this.#unsubmitted.shift();
      if (verdict === DONE) this.#answer();
    }
  }

  get isWaiting(): boolean {
    return this.#resolvers.length > this.#unsubmitted.length;
  }

  progressed(): void {}

  answered(): void {
    this.#answer();
  }

  perform(): void {
    this.out.ok();
  }

  #answer(): void {
    const reply = this.out.buffer.toString("latin1", 0, this.out.length);
    this.out.truncate(0);
    this.#resolvers.shift()!(reply);
  }
}

/**
 * The test's clock for one simulated process. `die` cancels its timers and callbacks, and `jump` shifts its
 * wall time.
 */
export class MortalClock implements Clock {
  readonly #base = testClock();
  #isAlive = true;
  #offsetMs = 0;
  movedMs: number = Number.NEGATIVE_INFINITY;
  readonly #timers: Timer[] = [];

  wallMs(): number {
    return this.#base.wallMs() + this.#offsetMs;
  }

  monotonicMs(): number {
    return this.#base.monotonicMs();
  }

  after(delayMs: number, task: () => void, keepsAlive?: boolean): Timer {
    return this.#keep(this.#base.after(delayMs, () => this.#isAlive && task(), keepsAlive));
  }

  every(intervalMs: number, task: () => void): Timer {
    return this.#keep(this.#base.every(intervalMs, () => this.#isAlive && task()));
  }

  nextTurn(task: () => void): void {
    this.#base.nextTurn(() => this.#isAlive && task());
  }

  jump(ms: number): void {
    this.#offsetMs += ms;
    this.movedMs = this.monotonicMs();
  }

  die(): void {
    this.#isAlive = false;
    for (const timer of this.#timers) timer.cancel();
  }

  #keep(timer: Timer): Timer {
    this.#timers.push(timer);
    return timer;
  }
}
