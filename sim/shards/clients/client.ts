import { keySlot } from "../../../src/protocol/key-slot.ts";
import { type Reply, ReplyError } from "../../../src/protocol/reply.ts";
import type { ElementChecker } from "../../checkers/applications/elements.ts";
import type { SessionIds } from "../../checkers/shards/session-ids.ts";
import type { Action, Operation } from "../../history/history.ts";
import { type Numbered, outcomeOfAnswer } from "../../history/wire.ts";
import { SimProcess } from "../../machine/process.ts";
import type { SimSockets } from "../../network/sockets.ts";
import type { Prng } from "../../prng.ts";
import type { SimWorld } from "../../world/world.ts";
import type { NodeView } from "../node.ts";
import type { Workload } from "./workload.ts";

export interface ClientParts {
  readonly world: SimWorld;
  readonly sockets: SimSockets;
  readonly nodes: readonly NodeView[];
  readonly workload: Workload;
  readonly history: Operation[];
  readonly sessionIds: SessionIds;
  readonly elements: ElementChecker;
  /** Reports a reply that no fault explains. */
  readonly failed: (text: string) => void;
}

/** Who sends an operation to which node. */
export type Sender = Pick<Operation, "process" | "node"> & Partial<Numbered>;

/** The result of an operation. `answer` is undefined if no reply has arrived. */
export interface Answered {
  readonly outcome: Operation["outcome"];
  readonly answer: Reply | undefined;
}

/** The time after which a client no longer waits for a reply. */
export const replyMsMax = 3_000;
/** The mean time between two rounds of a client. */
const thinkMs = 25;

/** A client process that repeats its work, and records its operations in the history. */
export abstract class Client {
  protected readonly name: string;
  protected readonly parts: ClientParts;
  protected readonly random: Prng;
  protected readonly process: SimProcess;
  #position = 0;
  #isLeaving = false;
  #hasLeft = false;
  /** The number of operations whose outcome is not in the history yet. */
  #pending = 0;

  constructor(name: string, parts: ClientParts) {
    this.name = name;
    this.parts = parts;
    this.random = parts.world.fork();
    this.process = new SimProcess(name, parts.world.scheduler, parts.world.fork());
  }

  /** Performs one round. */
  protected abstract work(): Promise<void>;

  get isDone(): boolean {
    return this.#hasLeft && this.#pending === 0;
  }

  begin(): void {
    void this.#run();
  }

  /** Tells the client to begin no further round. */
  leave(): void {
    this.#isLeaving = true;
  }

  /** Ends the client's process. The nodes notice that at once, or through TCP keepalive. */
  exit(): void {
    this.process.kill();
    this.parts.sockets.left(this.process);
  }

  protected pause(ms: number): Promise<void> {
    return new Promise((resolve) => void this.process.after(ms, resolve));
  }

  /** Returns a node that is part of the cluster or is joining it. It may be down. */
  protected pickNode(): NodeView {
    const members = this.parts.nodes.filter(({ isInCluster }) => isInCluster);
    return this.random.pick(members.length > 0 ? members : this.parts.nodes);
  }

  /** Records an operation that has just been sent. `answer` resolves with undefined if no reply arrives. */
  protected async record(
    action: Action,
    sender: Sender,
    answer: Promise<Reply | undefined>,
  ): Promise<Answered> {
    const { world, history, failed } = this.parts;
    const begun = {
      ...sender,
      action,
      position: this.#position++,
      start: Math.floor(world.scheduler.nowMs * 1000),
    };
    this.#pending++;
    const reply = await answer;
    this.#pending--;
    if (reply instanceof ReplyError && isUnexpected(reply, action))
      failed(`${sender.node ?? this.name} has answered ${JSON.stringify(action)} with ${reply.message}`);
    const result = reply === undefined ? ({ outcome: "unknown" } as const) : outcomeOfAnswer(action, reply);
    const operation: Operation = {
      ...begun,
      outcome: result.outcome,
      reply: result.outcome === "known" ? result.reply : null,
      end: Math.ceil(world.scheduler.nowMs * 1000),
      mode: "linearizable",
    };
    history.push(operation);
    return { outcome: result.outcome, answer: reply };
  }

  async #run(): Promise<void> {
    while (!this.#isLeaving) {
      await this.pause(this.random.below(2 * thinkMs));
      await this.work();
    }
    this.#hasLeft = true;
  }
}

/** The workload causes no ERR, which the history would take for an ordinary reply, and keys of one slot never span shards. */
function isUnexpected({ code }: ReplyError, action: Action): boolean {
  if (code !== "CROSSSLOT") return code === "ERR";
  const parts = action.type === "exec" ? action.argument : [action];
  return new Set(parts.map((part) => ("key" in part ? keySlot(Buffer.from(part.key)) : -1))).size === 1;
}
