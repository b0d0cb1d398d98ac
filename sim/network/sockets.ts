import type { Listener, ListenOptions, Net, StreamHandler } from "../../src/platform/net/net.ts";
import type {
  ConnectHandler,
  ConnectOptions,
  Dialer,
  DialledStream,
} from "../../src/platform/net/net-connect.ts";
import { type Delay, drawMs } from "../chance.ts";
import type { SimProcess } from "../machine/process.ts";
import type { Prng } from "../prng.ts";
import type { Scheduler } from "../world/scheduler.ts";
import type { Cut } from "./partition.ts";

/** The latency between a client and a node, which are close to each other. */
const delay: Delay = { minMs: 0.05, meanMs: 0.3 };
/** The time after which a connection breaks while faults are active. */
const breaks: Delay = { minMs: 1, meanMs: 15_000 };

export interface SocketOptions {
  /**
   * The time after which a connection that has silently lost its other end fails, as with TCP keepalive. By
   * default it never does.
   */
  readonly deadPeerMs?: number;
}

/** A listening process. */
interface ListeningProcess {
  readonly process: SimProcess;
  readonly accept: ListenOptions["accept"];
  /** Whether its machine is off, so that connection attempts get no response. */
  isSilent: boolean;
}

/**
 * The simulated Net and Dialer for connections between processes. Bytes arrive in order. When a
 * connection breaks or a process dies, the other end either gets a reset or receives nothing more.
 */
export class SimSockets {
  /** If set, connections break only when their process dies. */
  isCalm = false;
  /** The clients for whose connections that is always so, because they measure the time of replies. */
  readonly calmClients: Set<SimProcess> = new Set();
  readonly #scheduler: Scheduler;
  readonly #random: Prng;
  readonly #options: SocketOptions;
  /** The listeners, by HOST:PORT. */
  readonly #doors: Map<string, ListeningProcess> = new Map();
  readonly #ends: Set<End> = new Set();
  /** The blocked directions as "FROM>TO", with the number of partitions that block each and its delayed deliveries. */
  readonly #cuts: Map<string, { partitions: number; readonly delayed: (() => void)[] }> = new Map();

  constructor(scheduler: Scheduler, random: Prng, options: SocketOptions = {}) {
    this.#options = options;
    this.#scheduler = scheduler;
    this.#random = random;
  }

  /** Returns the Net on which a node's process listens. */
  netOf(process: SimProcess): Net {
    return {
      listen: async ({ host, port, accept }: ListenOptions): Promise<Listener> => {
        const listening: ListeningProcess = { process, accept, isSilent: false };
        const address = `${host}:${port}`;
        this.#doors.set(address, listening);
        return {
          port,
          close: async () => {
            if (this.#doors.get(address) === listening) this.#doors.delete(address);
          },
        };
      },
    };
  }

  dialerOf(process: SimProcess): Dialer {
    return { connect: (options) => this.#connect(process, options) };
  }

  /** Closes the connections of a process that died. */
  left(process: SimProcess): void {
    const isSilent = this.#random.chance(0.5);
    for (const listening of this.#doors.values())
      if (listening.process === process) listening.isSilent = isSilent;
    for (const end of [...this.#ends]) {
      if (end.process !== process) continue;
      this.#ends.delete(end);
      if (isSilent) this.#timeOut(end.other);
      else end.other?.breaksSoon("ECONNRESET");
    }
  }

  /** Blocks directions between processes. As with TCP, their data arrives after `heal` if the connection is still open. */
  cut(cuts: readonly Cut[]): void {
    for (const [from, to] of cuts) {
      const cut = this.#cuts.get(`${from}>${to}`) ?? { partitions: 0, delayed: [] };
      cut.partitions++;
      this.#cuts.set(`${from}>${to}`, cut);
    }
  }

  /** Undoes one call of `cut`. */
  heal(cuts: readonly Cut[]): void {
    for (const [from, to] of cuts) {
      const cut = this.#cuts.get(`${from}>${to}`)!;
      if (--cut.partitions > 0) continue;
      this.#cuts.delete(`${from}>${to}`);
      for (const deliver of cut.delayed) this.#scheduler.after(0, deliver);
    }
  }

  isCut(from: string, to: string): boolean {
    return this.#cuts.has(`${from}>${to}`);
  }

  /** Returns the accepting end of an established connection. */
  otherEndOf(stream: DialledStream): { readonly process: SimProcess; readonly hasEnded: boolean } {
    return (stream as End).other!;
  }

  #connect(process: SimProcess, { host, port, handler }: ConnectOptions): DialledStream {
    const near = this.#end(process, `${host}:${port}`);
    near.handler = handler;
    this.#scheduler.after(this.delayMs(), () => {
      const listening = this.#doors.get(near.remoteAddress);
      if (listening?.process.isAlive === true)
        this.deliver(process, listening.process, () => this.#accept(near, listening, handler));
      else if (listening?.isSilent === true) this.#timeOut(near);
      else near.breaksSoon("ECONNREFUSED");
    });
    return near;
  }

  #accept(near: End, { process, accept }: ListeningProcess, handler: ConnectHandler): void {
    if (near.isOver) return;
    const far = this.#end(process, near.process.id);
    far.other = near;
    far.handler = accept(far);
    far.notify(() => {
      near.other = far;
      handler.connected();
      near.sendEarly();
    });
    this.#breakLater(near, far);
  }

  #timeOut(end: End | undefined): void {
    const { deadPeerMs } = this.#options;
    if (deadPeerMs !== undefined) this.#scheduler.after(deadPeerMs, () => end?.breaksSoon("ETIMEDOUT"));
  }

  #end(process: SimProcess, remoteAddress: string): End {
    const end = new End(process, remoteAddress, this);
    this.#ends.add(end);
    return end;
  }

  #breakLater(near: End, far: End): void {
    const kind = this.#random.pick(["none", "told", "silent"]);
    if (kind === "none" || this.isCalm || this.calmClients.has(near.process)) return;
    this.#scheduler.after(drawMs(this.#random, breaks), () => {
      if (this.isCalm || near.isOver || far.isOver) return;
      for (const end of [near, far]) {
        if (kind === "told") end.breaksSoon("ECONNRESET");
        else {
          end.isCut = true;
          this.#timeOut(end);
        }
      }
    });
  }

  // Used by End.

  /** Runs `task` in process `to`, now or when a partition has ended. */
  deliver(from: SimProcess, to: SimProcess, task: () => void): void {
    const cut = this.#cuts.size === 0 ? undefined : this.#cuts.get(`${from.id}>${to.id}`);
    if (cut === undefined) to.reach(task);
    else cut.delayed.push(() => to.reach(task));
  }

  delayMs(): number {
    return drawMs(this.#random, delay);
  }

  forget(end: End): void {
    this.#ends.delete(end);
  }
}

/** One end of a connection. */
export class End implements DialledStream {
  readonly process: SimProcess;
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly unsentBytes = 0;
  readonly queuedBytes = 0;
  handler!: StreamHandler;
  other: End | undefined;
  /** Whether the process at this end closed the connection or was told that it is closed. */
  isOver = false;
  /** Whether the process at this end was told that the other one has closed its side. */
  hasEnded = false;
  /** Whether data sent from this end is silently dropped. */
  isCut = false;
  readonly #sockets: SimSockets;
  /** The arrival time of the last data sent, which keeps deliveries in order. */
  #arrivesMs = 0;
  /** Data written before the connection was established. */
  #early: Buffer[] = [];
  #isPaused = false;
  /** Deliveries that arrived while reading was paused. */
  #kept: (() => void)[] = [];

  constructor(process: SimProcess, remoteAddress: string, sockets: SimSockets) {
    this.process = process;
    this.remoteAddress = remoteAddress;
    this.localAddress = process.id;
    this.#sockets = sockets;
  }

  write(bytes: Buffer): boolean {
    if (this.isOver) return true;
    const copy = Buffer.from(bytes);
    if (this.other === undefined) this.#early.push(copy);
    else this.notify((other) => other.#take(() => other.#receive(copy)));
    return true;
  }

  writeAll(parts: readonly Buffer[]): boolean {
    return this.write(Buffer.concat(parts));
  }

  sendEarly(): void {
    for (const bytes of this.#early.splice(0)) this.write(bytes);
  }

  /** Runs `task` at the other end after the network delay. */
  notify(task: (other: End) => void): void {
    const { scheduler } = this.process;
    const { other } = this;
    if (other === undefined || this.isCut) return;
    this.#arrivesMs = Math.max(this.#arrivesMs, scheduler.nowMs + this.#sockets.delayMs());
    scheduler.at(this.#arrivesMs, () =>
      this.#sockets.deliver(this.process, other.process, () => {
        if (!other.isOver) task(other);
      }),
    );
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (!this.#isPaused) return;
    this.#isPaused = false;
    if (this.#kept.length > 0) this.process.after(0, () => this.#takeKept());
  }

  end(): void {
    this.destroy();
  }

  destroy(): void {
    if (this.isOver) return;
    this.notify((other) =>
      other.#take(() => {
        other.hasEnded = true;
        other.handler.ended();
      }),
    );
    this.#over(undefined);
  }

  /** Closes this end with an error after the network delay. */
  breaksSoon(code: string): void {
    const error = Object.assign(new Error(`${code} ${this.remoteAddress}`), { code });
    const { scheduler } = this.process;
    scheduler.after(this.#sockets.delayMs(), () => this.process.reach(() => this.#over(error)));
  }

  #over(error: Error | undefined): void {
    if (this.isOver) return;
    this.isOver = true;
    this.#kept = [];
    this.#sockets.forget(this);
    this.process.after(0, () => this.handler.closed(error));
  }

  #take(task: () => void): void {
    if (this.#isPaused) this.#kept.push(task);
    else task();
  }

  #takeKept(): void {
    while (!this.#isPaused && !this.isOver && this.#kept.length > 0) this.#kept.shift()!();
  }

  #receive(bytes: Buffer): void {
    if (!this.handler.received(bytes, bytes.length)) this.#isPaused = true;
  }
}
