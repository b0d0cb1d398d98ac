import type { ChangeBatch, KeyRange, Watch, WatchEnd, Watcher } from "../../../src/watches/contract.ts";
import { type Delay, drawMs } from "../../chance.ts";
import { type WatchChecker, WatchStream } from "../../checkers/coordination/watches.ts";
import type { Prng } from "../../prng.ts";
import type { Scheduler } from "../../world/scheduler.ts";
import type { NodeProcess, SimNode } from "../node.ts";

export interface WatcherParts {
  readonly name: string;
  readonly scheduler: Scheduler;
  readonly random: Prng;
  readonly nodes: readonly SimNode[];
  readonly checker: WatchChecker;
}

/** A message in flight from a member to the client. */
type Message =
  | { readonly type: "begun"; readonly revision: number }
  | { readonly type: "changes"; readonly batch: ChangeBatch }
  | { readonly type: "upTo"; readonly revision: number }
  | { readonly type: "end"; readonly end: WatchEnd };

const delay: Delay = { minMs: 0.05, meanMs: 0.5 };
/** The mean interval between two actions of the client. */
const stepMs = 300;

/**
 * Watches a key range as etcd's watch streams do. It moves between members, resumes where it left off, and
 * sometimes consumes changes slowly. It starts at the current revision, a past one or a future one.
 */
export class SimWatcher {
  readonly name: string;
  readonly #parts: WatcherParts;
  readonly #random: Prng;
  readonly #range: KeyRange;
  readonly #isWanted: (key: string) => boolean;
  /** Undefined until the client knows its start revision. */
  #stream: WatchStream | undefined;
  #session: Session | undefined;
  #isLeaving = false;
  #isClosed = false;
  /** Whether the last watch was refused. */
  #isRefused = false;

  constructor(parts: WatcherParts) {
    this.#parts = parts;
    this.name = parts.name;
    this.#random = parts.random;
    const [from, to] = this.#random.pick([
      ["", undefined],
      ["a", "d"],
      ["h", "z"],
      ["m", "m\0"],
      ["owned/", "turns0"],
    ] as const);
    this.#range = { db: 0, from: Buffer.from(from), to: to === undefined ? undefined : Buffer.from(to) };
    this.#isWanted = (key) => key >= from && (to === undefined || key < to);
  }

  begin(): void {
    this.#parts.scheduler.after(this.#random.below(5_000), () => this.#step());
  }

  /** Tells the watcher to finish once it has received all changes. */
  leave(): void {
    this.#isLeaving = true;
  }

  get isDone(): boolean {
    return this.#isLeaving && (this.#isRefused || this.#stream?.isUpToDate !== false);
  }

  close(): void {
    this.#isClosed = true;
    this.#session?.close();
    this.#session = undefined;
  }

  #step(): void {
    if (this.#isClosed) return;
    const random = this.#random;
    if (this.#session?.isOver !== false) this.#connect();
    else if (!this.#isLeaving && random.chance(0.1)) this.#session.close();
    else if (this.#isLeaving || random.chance(0.3)) this.#session.ask();
    this.#parts.scheduler.after(1 + random.below(2 * stepMs), () => this.#step());
  }

  #connect(): void {
    const { scheduler, nodes, checker } = this.#parts;
    const random = this.#random;
    const nodeProcess = random.pick(nodes).alive;
    if (nodeProcess?.server === undefined || !nodeProcess.isServing || nodeProcess.isClosing) return;
    if (this.#stream === undefined && random.chance(0.5) && !this.#isLeaving) {
      const next = Math.max(1, checker.log.last + random.pick([-100, -10, 1, 10]));
      this.#stream = this.#streamFrom(next);
    }
    const session = new Session(nodeProcess, scheduler, random, (message) => {
      if (this.#session === session) this.#take(message);
    });
    this.#session = session;
    session.begin(this.#range, this.#stream?.next ?? 0);
  }

  #streamFrom(next: number): WatchStream {
    return new WatchStream(this.#parts.name, this.#parts.checker, this.#isWanted, next);
  }

  #take(message: Message): void {
    if (message.type === "begun") this.#stream ??= this.#streamFrom(message.revision + 1);
    const stream = this.#stream;
    if (message.type === "changes") stream!.delivered(message.batch.changes.map(textual));
    else if (message.type === "upTo") stream?.knows(message.revision);
    else if (message.type === "end") this.#ended(message.end);
  }

  #ended(end: WatchEnd): void {
    const stream = this.#stream;
    this.#isRefused = end.reason === "refused";
    if (stream === undefined || this.#isRefused) return;
    stream.ended(end.next);
    if (end.reason === "compacted") stream.compacted(end.oldest);
  }
}

/** A watch on one member. It ends with a close that both sides see, or when the member's process dies. */
class Session implements Watcher {
  readonly #nodeProcess: NodeProcess;
  readonly #scheduler: Scheduler;
  readonly #random: Prng;
  readonly #notify: (message: Message) => void;
  #watch: Watch | undefined;
  #hasEnded = false;
  #isClosed = false;
  /** The arrival time of the last message, which keeps deliveries in order. */
  #arrivesMs = 0;

  constructor(
    nodeProcess: NodeProcess,
    scheduler: Scheduler,
    random: Prng,
    notify: (message: Message) => void,
  ) {
    this.#nodeProcess = nodeProcess;
    this.#scheduler = scheduler;
    this.#random = random;
    this.#notify = notify;
  }

  get isOver(): boolean {
    return this.#hasEnded || this.#isClosed || !this.#nodeProcess.process.isAlive;
  }

  begin(range: KeyRange, from: number): void {
    this.#reach(() => {
      this.#watch = this.#nodeProcess.server!.watches.watch(range, from, this);
    });
  }

  /** Requests a progress notification. */
  ask(): void {
    this.#reach(() => {
      if (this.#watch !== undefined) this.#send({ type: "upTo", revision: this.#watch.upTo });
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#scheduler.after(drawMs(this.#random, delay), () =>
      this.#nodeProcess.reach(() => this.#watch?.close()),
    );
  }

  begun(revision: number): void {
    this.#send({ type: "begun", revision });
  }

  changed(batch: ChangeBatch): boolean {
    this.#send({ type: "changes", batch });
    const isSlow = this.#random.chance(0.2);
    if (isSlow)
      this.#scheduler.after(this.#random.pick([1, 50, 2_000]), () =>
        this.#reach(() => this.#watch?.resume()),
      );
    return !isSlow;
  }

  ended(end: WatchEnd): void {
    this.#watch = undefined;
    this.#send({ type: "end", end });
  }

  #reach(task: () => void): void {
    this.#nodeProcess.reach(() => {
      if (!this.#isClosed) task();
    });
  }

  #send(message: Message): void {
    this.#arrivesMs = Math.max(this.#arrivesMs, this.#scheduler.nowMs + drawMs(this.#random, delay));
    this.#scheduler.at(this.#arrivesMs, () => {
      if (this.isOver) return;
      if (message.type === "end") this.#hasEnded = true;
      this.#notify(message);
    });
  }
}

function textual({ key, ...rest }: ChangeBatch["changes"][number]) {
  return { ...rest, key: key.toString("latin1") };
}
