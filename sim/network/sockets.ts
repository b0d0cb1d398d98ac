import type { Listener, ListenOptions, Net, StreamHandler } from "../../src/platform/net/net.ts";
import type { ConnectOptions, Dialer, DialledStream } from "../../src/platform/net/net-connect.ts";
import { type Delay, drawMs } from "../chance.ts";
import type { SimProcess } from "../machine/process.ts";
import type { Prng } from "../prng.ts";
import type { Scheduler } from "../world/scheduler.ts";

/** The latency between a client and a node, which are close to each other. */
const delay: Delay = { minMs: 0.05, meanMs: 0.3 };
/** The time after which a connection breaks while faults are active. */
const breaks: Delay = { minMs: 1, meanMs: 15_000 };

/** A listening process. */
interface ListeningProcess {
  readonly process: SimProcess;
  readonly accept: ListenOptions["accept"];
  /** Whether its machine is off, so that connection attempts get no response. */
  isSilent: boolean;
}

/**
 * The simulated Net and Dialer for connections between clients and servers. Bytes arrive in order. When a
 * connection breaks or a process dies, the other end either gets a reset or receives nothing more.
 */
export class SimSockets {
  /** If set, connections break only when their process dies. */
  isCalm = false;
  readonly #scheduler: Scheduler;
  readonly #random: Prng;
  /** The listeners, by host. */
  readonly #doors: Map<string, ListeningProcess> = new Map();
  readonly #ends: Set<End> = new Set();

  constructor(scheduler: Scheduler, random: Prng) {
    this.#scheduler = scheduler;
    this.#random = random;
  }

  /** Returns the Net on which a node's process listens. Its host is the node's id. */
  netOf(process: SimProcess): Net {
    return {
      listen: async ({ port, accept }: ListenOptions): Promise<Listener> => {
        const listening: ListeningProcess = { process, accept, isSilent: false };
        this.#doors.set(process.id, listening);
        return {
          port,
          close: async () => {
            if (this.#doors.get(process.id) === listening) this.#doors.delete(process.id);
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
    const listening = this.#doors.get(process.id);
    if (listening?.process === process) listening.isSilent = isSilent;
    for (const end of [...this.#ends]) {
      if (end.process !== process) continue;
      this.#ends.delete(end);
      if (!isSilent) end.other?.breaksSoon("ECONNRESET");
    }
  }

  #connect(process: SimProcess, { host, port, handler }: ConnectOptions): DialledStream {
    const near = this.#end(process, `${host}:${port}`);
    near.handler = handler;
    this.#scheduler.after(this.delayMs(), () => {
      const listening = this.#doors.get(host);
      if (listening?.process.isAlive !== true) {
        if (listening?.isSilent !== true) near.breaksSoon("ECONNREFUSED");
        return;
      }
      listening.process.reach(() => {
        if (near.isOver) return;
        const far = this.#end(listening.process, process.id);
        far.other = near;
        far.handler = listening.accept(far);
        far.notify(() => {
          near.other = far;
          handler.connected();
          near.sendEarly();
        });
        this.#breakLater(near, far);
      });
    });
    return near;
  }

  #end(process: SimProcess, remoteAddress: string): End {
    const end = new End(process, remoteAddress, this);
    this.#ends.add(end);
    return end;
  }

  #breakLater(near: End, far: End): void {
    const kind = this.#random.pick(["none", "told", "silent"]);
    if (kind === "none" || this.isCalm) return;
    this.#scheduler.after(drawMs(this.#random, breaks), () => {
      if (this.isCalm || near.isOver || far.isOver) return;
      for (const end of [near, far]) {
        if (kind === "told") end.breaksSoon("ECONNRESET");
        else end.isCut = true;
      }
    });
  }

  // Used by End.

  delayMs(): number {
    return drawMs(this.#random, delay);
  }

  forget(end: End): void {
    this.#ends.delete(end);
  }
}

/** One end of a connection. */
class End implements DialledStream {
  readonly process: SimProcess;
  readonly remoteAddress: string;
  readonly localAddress: string;
  readonly unsentBytes = 0;
  readonly queuedBytes = 0;
  handler!: StreamHandler;
  other: End | undefined;
  /** Whether the process at this end closed the connection or was told that it is closed. */
  isOver = false;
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
      other.process.reach(() => {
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
    this.notify((other) => other.#take(() => other.handler.ended()));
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
