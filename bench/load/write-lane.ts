import net from "node:net";
import type { Duplex } from "node:stream";
import { etcdCalls } from "./etcd-requests.ts";
import { SetBatch } from "./set-batch.ts";

/** With "redis-waitaof", a write completes when `WAITAOF 1 1` reports that a replica has synced it too. */
export type Protocol = "redis" | "redis-waitaof" | "etcd";

/** Sends a write of the key with this index. The reply goes to the `onAnswer` callback of `writesOver`. */
type Send = (index: number) => void;

/**
 * Returns a function that sends one write at a time over a connection. `onAnswer` receives each write's
 * error, or undefined.
 */
export function writesOver(
  protocol: Protocol,
  socket: Duplex,
  onAnswer: (error: string | undefined) => void,
): Send {
  if (protocol === "etcd") return etcdCalls("put", socket, onAnswer);
  return redisWrites(socket, protocol === "redis-waitaof", onAnswer);
}

const waitAof = Buffer.from("*4\r\n$7\r\nWAITAOF\r\n$1\r\n1\r\n$1\r\n1\r\n$1\r\n0\r\n");
const waitAofReply = /^\*2\r\n:1\r\n:[12]$/;

/**
 * With `waits`, WAITAOF follows the reply to each SET. If both were pipelined, a replica would often report its
 * offset just before it syncs, and again only a second later.
 */
function redisWrites(socket: Duplex, waits: boolean, onAnswer: (error: string | undefined) => void): Send {
  const set = new SetBatch(1, false);
  let text = "";
  socket.on("data", (chunk: Buffer) => {
    text += chunk.toString("latin1");
    if (!text.endsWith("\r\n")) return;
    const answer = text.trimEnd();
    text = "";
    if (waits && answer === "+OK") socket.write(waitAof);
    else onAnswer(answer === "+OK" || waitAofReply.test(answer) ? undefined : answer);
  });
  // Copy the buffer, because the socket may still hold it when the next write is encoded.
  return (index) => socket.write(Buffer.from(set.commands(index, 1)));
}

export interface LaneOptions {
  readonly protocol: Protocol;
  /** The ports of all members. The first is the lane's home member, where it starts. */
  readonly ports: readonly number[];
  /** The index of the first key to write. Each following key is written once. */
  readonly firstIndex: number;
  readonly paceMs: number;
}

/** The timeout after which the client moves to the next member. It is the same for kvorum and etcd. */
const answerMs = 500;
/** The delay between connection attempts, since all members may be briefly unavailable. */
const retryMs = 5;

/**
 * A client that writes keys sequentially and waits for each reply. After a broken connection, an error or a
 * timeout, it retries the same write on the next member until it is acknowledged. It records the longest
 * interval without an acknowledgement.
 */
export class WriteLane {
  readonly #options: LaneOptions;
  #socket: net.Socket | undefined;
  #send: Send | undefined;
  #port = 0;
  #isWaiting = false;
  #isReturningHome = false;
  #isStopping = false;
  #lastMs = performance.now();
  #timeout: NodeJS.Timeout | undefined;
  acknowledged = 0;
  /** The longest interval without an acknowledgement, and the error count, since they were last reset. */
  longestMs = 0;
  errors = 0;

  constructor(options: LaneOptions) {
    this.#options = options;
    this.#connect();
  }

  get isHome(): boolean {
    return this.#port === 0 && this.#send !== undefined && !this.#isReturningHome;
  }

  get isStopped(): boolean {
    return this.#isStopping && !this.#isWaiting;
  }

  /** Returns to the home member with the next write. */
  returnHome(): void {
    this.#isReturningHome = this.#port !== 0;
  }

  /** Stops once the write in flight is acknowledged. */
  stop(): void {
    this.#isStopping = true;
  }

  #connect(): void {
    const port = this.#options.ports[this.#port]!;
    const socket = net.connect({ port, host: "127.0.0.1", noDelay: true });
    this.#socket = socket;
    socket.on("error", () => {});
    socket.once("close", () => {
      if (socket === this.#socket) this.#failed();
    });
    socket.once("connect", () => {
      this.#send = writesOver(this.#options.protocol, socket, (error) => {
        if (socket !== this.#socket) return;
        if (error === undefined) this.#answered();
        else this.#failed();
      });
      if (!this.isStopped) this.#write();
    });
    this.#waitFor(socket);
  }

  #waitFor(socket: net.Socket): void {
    clearTimeout(this.#timeout);
    this.#timeout = setTimeout(() => socket === this.#socket && this.#failed(), answerMs);
  }

  #write(): void {
    this.#isWaiting = true;
    this.#waitFor(this.#socket!);
    this.#send!(this.#options.firstIndex + this.acknowledged);
  }

  #answered(): void {
    const nowMs = performance.now();
    this.longestMs = Math.max(this.longestMs, nowMs - this.#lastMs);
    this.#lastMs = nowMs;
    this.acknowledged++;
    this.#isWaiting = false;
    clearTimeout(this.#timeout);
    setTimeout(() => this.#next(), this.#options.paceMs);
  }

  #next(): void {
    // The connection broke in the meantime, and its replacement has already sent the write.
    if (this.#isWaiting) return;
    if (this.#isStopping) this.#leave();
    else if (this.#isReturningHome) this.#switchTo(0);
    else if (this.#send !== undefined) this.#write();
  }

  #failed(): void {
    this.errors++;
    this.#leave();
    // A stopping lane keeps retrying until its write in flight is acknowledged.
    if (this.isStopped) return;
    setTimeout(() => this.#switchTo((this.#port + 1) % this.#options.ports.length), retryMs);
  }

  #switchTo(port: number): void {
    this.#leave();
    this.#port = port;
    if (port === 0) this.#isReturningHome = false;
    this.#connect();
  }

  #leave(): void {
    const socket = this.#socket;
    this.#socket = undefined;
    this.#send = undefined;
    clearTimeout(this.#timeout);
    socket?.destroy();
  }
}
