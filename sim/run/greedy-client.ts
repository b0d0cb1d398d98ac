import { limits } from "../../src/base/limits.ts";
import { encodeArguments } from "../../src/engine/executor/transaction.ts";
import { type Reply, ReplyError } from "../../src/protocol/reply.ts";
import type { Settlement } from "../checkers/settlement.ts";
import { Prng } from "../prng.ts";
import type { Scheduler } from "../world/scheduler.ts";
import { ClientLink } from "./client-link.ts";
import type { SimNode } from "./node.ts";

/** The lowered limit. The session table is full after a few seconds, so other clients see both states. */
const sessionsMax = 16;
const leakIntervalMs = 100;
/** Longer than any write timeout. */
const replyMsMax = 20_000;

/**
 * In every eighth run, opens sessions and never closes them. After all faults have healed, it checks that every
 * member still completes a write. The session limit is lowered until this object is disposed.
 */
export class GreedyClient implements Disposable {
  readonly #scheduler: Scheduler;
  readonly #settlement: Settlement;
  readonly #random: Prng;
  readonly #originalMax = limits.sessionsMax;
  /** The members that have not completed their write yet, each with its last error. */
  readonly starved: Map<string, string> = new Map();
  isLeaking = true;
  /** The number of commands without a reply. */
  pending = 0;

  static isIn(seed: number): boolean {
    return seed % 8 === 7;
  }

  constructor(seed: number, scheduler: Scheduler, settlement: Settlement) {
    this.#scheduler = scheduler;
    this.#settlement = settlement;
    this.#random = new Prng(seed ^ 0x6c65616b);
    Object.assign(limits, { sessionsMax });
  }

  leak(nodes: readonly SimNode[]): void {
    if (!this.isLeaking) return;
    this.#send(this.#random.pick(nodes), `SESSION OPEN ${limits.sessionTtlMsMax}`, () => {});
    this.#scheduler.after(leakIntervalMs, () => this.leak(nodes));
  }

  /** Retries a write at each member until it succeeds or the node is no longer a member. */
  probe(members: () => readonly SimNode[]): void {
    const write = (node: SimNode, lastError: string): void => {
      this.starved.set(node.id, lastError);
      // This write changes nothing, so the checkers of the history need not know of it.
      this.#send(node, "SESSION CLOSE 0", (reply) => {
        if (!(reply instanceof ReplyError) || !members().includes(node)) this.starved.delete(node.id);
        else this.#scheduler.after(leakIntervalMs, () => write(node, reply.message));
      });
    };
    for (const node of members()) write(node, "no reply");
  }

  [Symbol.dispose](): void {
    Object.assign(limits, { sessionsMax: this.#originalMax });
  }

  /** Sends a command on a new connection. Calls `onReply` once. */
  #send({ alive }: SimNode, command: string, onReply: (reply: Reply) => void): void {
    if (alive?.member === undefined || alive.isClosing) {
      onReply(new ReplyError("ERR the node is down"));
      return;
    }
    const events = { settlement: this.#settlement, executed: () => {} };
    const link = new ClientLink(alive, this.#scheduler, this.#random, events);
    this.pending++;
    const answered = (reply: Reply): void => {
      if (!link.isOpen) return;
      this.pending--;
      link.close();
      onReply(reply);
    };
    this.#scheduler.after(replyMsMax, () => answered(new ReplyError("ERR no reply")));
    link.send({
      args: encodeArguments(command.split(" ").map((word) => Buffer.from(word))),
      ...{ watches: [], readMode: "linearizable", readQuorum: 0, writeQuorum: 0 },
      ...{ arrives: () => {}, leaves: () => {}, answered },
    });
  }
}
