import type { Watched } from "../../src/engine/executor/transaction.ts";
import type { Reply as Answer } from "../../src/protocol/reply.ts";
import { type Delay, drawMs } from "../chance.ts";
import type { Prng } from "../prng.ts";
import type { Scheduler } from "../world/scheduler.ts";
import type { NodeProcess } from "./node.ts";
import { type Call, type ConnectionEvents, NodeConnection } from "./node-connection.ts";

/**
 * The latency between a client and a node, which are close. Faults between nodes are simulated by the
 * network.
 */
const delay: Delay = { minMs: 0.05, meanMs: 0.3 };

/**
 * A client's connection to one process of a node. It ends with a close that both sides see, or with a silent
 * node.
 */
export class ClientLink {
  readonly nodeProcess: NodeProcess;
  isOpen = true;
  readonly #scheduler: Scheduler;
  readonly #random: Prng;
  readonly #connection: NodeConnection;
  /** The latest arrival time in each direction, which keeps deliveries in order. */
  #arrivesMs = 0;
  #answersMs = 0;

  /** The node must be serving or loading. */
  constructor(nodeProcess: NodeProcess, scheduler: Scheduler, random: Prng, events: ConnectionEvents) {
    this.nodeProcess = nodeProcess;
    this.#scheduler = scheduler;
    this.#random = random;
    this.#connection = new NodeConnection(nodeProcess, events);
  }

  /** The writer to which the node writes this connection's replies. */
  get out(): NodeConnection["out"] {
    return this.#connection.out;
  }

  send(call: Call): void {
    const answered = (answer: Answer, watched: readonly Watched[]): void =>
      this.#answer(call, answer, watched);
    const arriving: Call = { ...call, answered };
    this.#arrivesMs = this.#next(this.#arrivesMs);
    this.#scheduler.at(this.#arrivesMs, () =>
      this.nodeProcess.reach(() => this.#connection.arrive(arriving)),
    );
  }

  /** Closes the connection from the client's side. Commands already sent may still be executed. */
  close(): void {
    this.isOpen = false;
    this.#scheduler.after(drawMs(this.#random, delay), () =>
      this.nodeProcess.reach(() => this.#connection.close()),
    );
  }

  #answer(call: Call, answer: Answer, watched: readonly Watched[]): void {
    this.#answersMs = this.#next(this.#answersMs);
    this.#scheduler.at(this.#answersMs, () => {
      if (this.isOpen) call.answered(answer, watched);
    });
  }

  #next(after: number): number {
    return Math.max(after, this.#scheduler.nowMs + drawMs(this.#random, delay));
  }
}
