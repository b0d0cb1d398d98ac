import type { Stream } from "../../src/platform/net/net.ts";
import type { Reply } from "../../src/protocol/reply.ts";
import { BROKEN, PARTIAL, ReplyDecoder } from "../../src/protocol/reply-decoder.ts";
import type { ReplyWriter } from "../../src/protocol/reply-writer.ts";
import type { Connection } from "../../src/server/connection/connection.ts";
import { type Delay, drawMs } from "../chance.ts";
import type { Settlement } from "../checkers/settlement.ts";
import type { Prng } from "../prng.ts";
import type { Scheduler } from "../world/scheduler.ts";
import type { NodeProcess } from "./node.ts";
import type { Execution } from "./observed-engine.ts";

/**
 * The latency between a client and a node, which are close. Faults between nodes are simulated by the
 * network.
 */
const delay: Delay = { minMs: 0.05, meanMs: 0.3 };
/** The share of packets that arrive in two parts. */
const splitChance = 0.1;
/** The share of the node's writes that find the socket's buffer full. */
const congestionChance = 0.05;

/** A command in flight, with listeners for the three moments that the checkers need. */
export interface Call {
  /** The command in RESP, with one character per byte. */
  readonly wire: string;
  /** Called when the node begins to read the command's packet. */
  arrives?(): void;
  /** Called when the node writes the reply to its socket. */
  leaves?(answer: Reply): void;
  /** Called when the reply reaches the client. */
  answered?(answer: Reply): void;
}

export interface LinkParts {
  readonly scheduler: Scheduler;
  readonly random: Prng;
  readonly settlement: Settlement;
  /** Whether packets arrive at whole milliseconds, so that a node reads several clients in one event loop iteration. */
  readonly isAligned?: boolean;
  /** Called when the node has executed a transaction of this connection, which the engine does not see as a command. */
  transacted?(execution: Execution): void;
  /** Called when the client learns that the node has closed the connection, or died. */
  closed(): void;
}

/**
 * A client's socket, whose other end is a production `Connection`. Unlike `SimSockets`, it reports when each command
 * reaches the node and when its reply leaves.
 */
export class ClientLink implements Stream {
  readonly nodeProcess: NodeProcess;
  readonly remoteAddress = "client";
  readonly localAddress: string;
  unsentBytes = 0;
  readonly #parts: LinkParts;
  readonly #connection: Connection;
  readonly #decoder = new ReplyDecoder("bytes");
  /** The calls whose replies have not left the node. */
  readonly #calls: Call[] = [];
  /** The settlement checker's IDs of the calls whose replies have not reached the client. */
  readonly #unsettled: number[] = [];
  /** Input that the node has not read yet. */
  readonly #input: (() => void)[] = [];
  /** The latest arrival time in each direction, which keeps deliveries in order. */
  #arrivesMs = 0;
  #answersMs = 0;
  #isPaused = false;
  #isClientOpen = true;
  #isNodeOpen = true;

  /** The node's process must have a server. */
  constructor(nodeProcess: NodeProcess, parts: LinkParts) {
    this.nodeProcess = nodeProcess;
    this.localAddress = nodeProcess.id;
    this.#parts = parts;
    this.#connection = nodeProcess.server!.accept(this);
    this.#observeTransactions();
    nodeProcess.links.add(this);
  }

  /** The writer to which the node writes this connection's replies. */
  get out(): ReplyWriter {
    return this.#connection.out;
  }

  /** Sends commands in one packet. If `isTruncated`, only its beginning arrives, and the client must close. */
  send(calls: readonly Call[], isTruncated = false): void {
    const { settlement, random } = this.#parts;
    this.#calls.push(...calls);
    for (const { wire } of calls) this.#unsettled.push(settlement.asked(wire));
    const bytes = Buffer.from(calls.map(({ wire }) => wire).join(""), "latin1");
    const end = isTruncated || random.chance(splitChance) ? 1 + random.below(bytes.length - 1) : bytes.length;
    this.#toNode(() => {
      for (const call of calls) call.arrives?.();
      this.#receive(bytes.subarray(0, end));
    });
    if (end < bytes.length && !isTruncated) this.#toNode(() => this.#receive(bytes.subarray(end)));
  }

  /** Closes the client's end, in order or with a reset. Commands that were sent may still be executed. */
  close(): void {
    if (!this.#isClientOpen) return;
    this.#closeClientEnd();
    if (this.#parts.random.chance(0.5)) this.#toNode(() => this.#connection.ended());
    else this.#atNode(() => this.#closeNodeEnd(new Error("ECONNRESET")));
  }

  /** Tells the client that the node's end is gone. */
  reset(): void {
    if (!this.#isNodeOpen) return;
    this.#isNodeOpen = false;
    this.nodeProcess.links.delete(this);
    this.#toClient(() => {
      this.#closeClientEnd();
      this.#parts.closed();
    });
  }

  // Implementation of Stream, for the node

  write(bytes: Buffer): boolean {
    if (!this.#isNodeOpen) return true;
    const answers = this.#decode(bytes);
    this.#toClient(() => {
      for (const [call, answer] of answers) {
        if (!this.#isClientOpen) return;
        this.#parts.settlement.settled(this.#unsettled.shift()!, "by a reply");
        call.answered?.(answer);
      }
    });
    if (this.#parts.random.chance(congestionChance)) this.#congest(bytes.length);
    return true;
  }

  writeAll(parts: readonly Buffer[]): boolean {
    return this.write(Buffer.concat(parts));
  }

  pause(): void {
    this.#isPaused = true;
  }

  resume(): void {
    if (this.#isPaused && this.#input.length > 0) this.nodeProcess.process.after(0, () => this.#read());
    this.#isPaused = false;
  }

  end(): void {
    this.#closeNodeEnd(undefined);
  }

  destroy(): void {
    this.#closeNodeEnd(undefined);
  }

  #closeClientEnd(): void {
    this.#isClientOpen = false;
    for (const id of this.#unsettled.splice(0)) this.#parts.settlement.settled(id, "closed");
  }

  #closeNodeEnd(error: Error | undefined): void {
    if (!this.#isNodeOpen) return;
    this.reset();
    this.nodeProcess.process.after(0, () => this.#connection.closed(error));
  }

  #decode(bytes: Buffer): (readonly [Call, Reply])[] {
    const decoder = this.#decoder;
    const answers: (readonly [Call, Reply])[] = [];
    decoder.push(bytes, bytes.length);
    for (let found = decoder.next(); found !== PARTIAL; found = decoder.next()) {
      const call = this.#calls.shift();
      if (found === BROKEN || call === undefined)
        throw new Error(
          `${this.localAddress} has sent an unexpected reply: ${decoder.error || decoder.value}`,
        );

      call.leaves?.(decoder.value);
      answers.push([call, decoder.value]);
    }
    return answers;
  }

  /** Makes the node wait before it can write again. */
  #congest(bytes: number): void {
    this.unsentBytes += bytes;
    this.nodeProcess.process.after(drawMs(this.#parts.random, delay), () => {
      this.unsentBytes -= bytes;
      if (this.unsentBytes === 0 && this.#isNodeOpen) this.#connection.drained();
    });
  }

  #receive(bytes: Buffer): void {
    if (!this.#connection.received(bytes, bytes.length)) this.#isPaused = true;
  }

  #read(): void {
    while (!this.#isPaused && this.#isNodeOpen && this.#input.length > 0) this.#input.shift()!();
  }

  /** Runs `task` when the node reads the next input. */
  #toNode(task: () => void): void {
    this.#atNode(() => {
      this.#input.push(task);
      this.#read();
    });
  }

  #atNode(task: () => void): void {
    const atMs = this.#next(this.#arrivesMs);
    this.#arrivesMs = this.#parts.isAligned ? Math.ceil(atMs) : atMs;
    this.#parts.scheduler.at(this.#arrivesMs, () => this.nodeProcess.reach(task));
  }

  #toClient(task: () => void): void {
    this.#answersMs = this.#next(this.#answersMs);
    this.#parts.scheduler.at(this.#answersMs, () => {
      if (this.#isClientOpen) task();
    });
  }

  #next(afterMs: number): number {
    return Math.max(afterMs, this.#parts.scheduler.nowMs + drawMs(this.#parts.random, delay));
  }

  #observeTransactions(): void {
    const { out } = this.#connection;
    const { observer } = out;
    const engine = this.nodeProcess.engine!;
    const [start, end] = [
      observer.onTransactionStart.bind(observer),
      observer.onTransactionEnd.bind(observer),
    ];
    let before = 0;
    observer.onTransactionStart = () => {
      before = engine.revision;
      start();
    };
    observer.onTransactionEnd = (item) => {
      const { revision, now: time } = engine;
      const wire = item.bytes.toString("latin1", item.from, item.to);
      this.#parts.transacted?.({ wire, out, revision, hasChanged: revision > before, time });
      end(item);
    };
  }
}
