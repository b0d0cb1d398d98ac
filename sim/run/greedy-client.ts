import { limits } from "../../src/base/limits.ts";

import { type Reply, ReplyError } from "../../src/protocol/reply.ts";
import type { Settlement } from "../checkers/settlement.ts";
import { wireOf } from "../history/wire.ts";
import { Prng } from "../prng.ts";
import type { Scheduler } from "../world/scheduler.ts";
import { ClientLink } from "./client-link.ts";
import type { SimNode } from "./node.ts";
import type { RunOptions } from "./options.ts";

/** The lowered limit. The session table is full after a few seconds, so other clients see both states. */
const sessionsMax = 16;
const leakIntervalMs = 100;
/** Longer than any write timeout. */
const replyMsMax = 20_000;

/** Sends a command on a new connection, and returns a function that closes it; undefined if the node is down. */
export type Send<Node> = (
  node: Node,
  words: readonly string[],
  answered: (reply: Reply) => void,
  random: Prng,
) => (() => void) | undefined;

/** A write that changes nothing, so the checkers of the history need not know of it. */
export const emptyWrite = "SESSION CLOSE 0";

/**
 * In every eighth run, opens sessions and never closes them. After all faults have healed, it checks that every
 * member still completes a write. The session limit is lowered until this object is disposed.
 */
export class GreedyClient<Node extends { readonly id: string } = SimNode> implements Disposable {
  readonly #scheduler: Scheduler;
  readonly #transport: Send<Node>;
  readonly #random: Prng;
  readonly #originalMax = limits.sessionsMax;
  /** The members that have not completed their write yet, each with its last error. */
  readonly starved: Map<string, string> = new Map();
  isLeaking = true;
  /** The number of commands without a reply. */
  pending = 0;

  static isIn(seed: number, { parameters }: RunOptions): boolean {
    return parameters?.leaksSessions ?? seed % 8 === 7;
  }

  constructor(seed: number, scheduler: Scheduler, transport: Send<Node>) {
    this.#scheduler = scheduler;
    this.#transport = transport;
    this.#random = new Prng(seed ^ 0x6c65616b);
    Object.assign(limits, { sessionsMax });
  }

  leak(nodes: () => readonly Node[]): void {
    if (!this.isLeaking) return;
    this.#send(this.#random.pick(nodes()), `SESSION OPEN ${limits.sessionTtlMsMax}`, () => {});
    this.#scheduler.after(leakIntervalMs, () => this.leak(nodes));
  }

  /** Retries a write at each member until it succeeds or the node is no longer a member. */
  probe(members: () => readonly Node[], command: string = emptyWrite): void {
    const write = (node: Node, lastError: string): void => {
      this.starved.set(node.id, lastError);
      this.#send(node, command, (reply) => {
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
  #send(node: Node, command: string, onReply: (reply: Reply) => void): void {
    let isAnswered = false;
    const answered = (reply: Reply): void => {
      if (isAnswered) return;
      isAnswered = true;
      this.pending--;
      close?.();
      onReply(reply);
    };
    this.pending++;
    const close = this.#transport(node, command.split(" "), answered, this.#random);
    if (close === undefined) answered(new ReplyError("ERR the node is down"));
    else this.#scheduler.after(replyMsMax, () => answered(new ReplyError("ERR no reply")));
  }
}

/** The transport for runs of a single Raft group. */
export function sendOverLink(scheduler: Scheduler, settlement: Settlement): Send<SimNode> {
  return ({ alive }, words, answered, random) => {
    if (alive?.server === undefined || alive.isClosing) return undefined;
    const closed = (): void => answered(new ReplyError("ERR the connection was closed"));
    const link = new ClientLink(alive, { scheduler, random, settlement, closed });
    link.send([{ wire: wireOf(words), answered }]);
    return () => link.close();
  };
}
