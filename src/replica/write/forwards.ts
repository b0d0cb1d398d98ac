import type { Forward } from "../../peers/message.ts";
import type { NodeId } from "../../raft/types.ts";
import type { Outages } from "../apply/outages.ts";
import type { Consensus } from "../consensus/consensus.ts";
import type { WaitingClients } from "../waiting/waiting-clients.ts";
import type { Proposer } from "./proposer.ts";

export interface ForwardsParts {
  readonly consensus: Consensus;
  readonly proposer: Proposer;
  readonly waiting: WaitingClients;
  readonly outages: Outages;
}

/**
 * Receives the batches that other members forward to the leader. A leader that cannot append one yet buffers it, which
 * is faster than waiting for the sender's retry.
 */
export class Forwards {
  readonly #parts: ForwardsParts;
  /** The latest buffered batch of each member. */
  readonly #buffered = new Map<NodeId, Forward>();

  constructor(parts: ForwardsParts) {
    this.#parts = parts;
  }

  received(message: Forward): void {
    if (this.#prepare()) this.#append(message);
    else this.#buffered.set(message.from, { ...message, payload: Buffer.from(message.payload) });
  }

  /** Appends the buffered batches if that has become possible. */
  retry(): void {
    if (this.#buffered.size === 0) return;
    for (const [from, message] of this.#buffered) {
      if (!this.#prepare()) return;
      this.#buffered.delete(from);
      this.#append(message);
    }
  }

  #append(message: Forward): void {
    const reply = this.#parts.proposer.forwarded(message);
    if (reply !== undefined) this.#parts.consensus.send(reply);
  }

  /** Appends the disconnects of this leader's blocked clients. Returns whether a forwarded batch may follow. */
  #prepare(): boolean {
    const { consensus, proposer, waiting, outages } = this.#parts;
    if (outages.isTakingOver) return false;
    if (!consensus.leads) return true;
    // A batch that has to be appended again may contain a disconnect, which forwarded writes must not overtake.
    if (proposer.sequencer.next !== undefined) return false;
    if (!waiting.mustPrecedeForwards) return true;
    waiting.departures.report();
    proposer.run(false);
    return !waiting.mustPrecedeForwards;
  }
}
