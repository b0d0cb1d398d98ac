import type { Engine } from "../../engine/engine.ts";
import { groupOf, hasOffer, type Waiter } from "../../engine/state/waiters/waiter.ts";
import { offeredKeys, type Reserved, type Served } from "../../engine/state/waiters/waiter-state.ts";
import type { Clock } from "../../platform/clock.ts";
import { ReplyError } from "../../protocol/reply.ts";
import type { NodeId } from "../../raft/types.ts";
import { Call, type CallTarget, encodeCall } from "../caller.ts";
import type { Origin } from "../contract.ts";

export interface ConfirmationsParts {
  readonly id: NodeId;
  readonly engine: Engine;
  readonly clock: Clock;
  readonly log: CallTarget;
  /** The connected client of one of this node's waiters. */
  readonly originOf: (id: number) => Origin | undefined;
  /** Calls `onConnected` once a client is known to have been connected after this call. */
  readonly probe: (origin: Origin, onConnected: () => void) => void;
}

interface OpenOffer {
  readonly id: number;
  readonly revision: number;
  readonly member: NodeId;
  readonly offeredMs: number;
  /** When `findStalled` last checked the offer. */
  sinceMs: number;
}

/** Time for which an unconfirmed offer may delay the clients of other members. It exceeds a slow commit. */
export const offerMsMax = 1_000;
const backoffMax = 4;
/** The factor of that time for a held reply that no other member's client waits for. */
const uncontendedFactor = 5;
/** Maximum number of offers that one command confirms. Serving this many takes some milliseconds. */
const offersPerCommandMax = 500;

/** Confirms the offers to this node's blocked clients, and notices other members that do not confirm theirs. */
export class Confirmations {
  readonly #parts: ConfirmationsParts;
  /** The offers of all members by waiter ID. */
  readonly #open = new Map<number, OpenOffer>();
  /** This node's offers whose clients are to be checked, have been checked, or whose confirmation has failed. */
  readonly #unchecked: OpenOffer[] = [];
  readonly #checked: OpenOffer[] = [];
  readonly #failed: OpenOffer[] = [];
  /** The factor of the timeout for each member that has stalled since it last confirmed an offer. */
  readonly #backoff = new Map<NodeId, number>();
  #isScheduled = false;

  constructor(parts: ConfirmationsParts) {
    this.#parts = parts;
  }

  /** The IDs of the waiters that have an offer. */
  get ids(): Iterable<number> {
    return this.#open.keys();
  }

  offered({ id, member, state }: Waiter<Reserved | Served>): void {
    const nowMs = this.#parts.clock.monotonicMs();
    const open = { id, member, revision: state.revision, offeredMs: nowMs, sinceMs: nowMs };
    this.#open.set(id, open);
    if (member === this.#parts.id) this.#schedule(this.#unchecked, open);
  }

  served({ member, state }: Waiter): void {
    if (state.name !== "queued" && state.confirmation === "received") this.#backoff.delete(member);
  }

  ended(id: number): void {
    if (this.#open.size > 0) this.#open.delete(id);
  }

  /** Replaces the known offers with those of a state that was loaded from disk. */
  loaded(waiters: readonly Waiter[]): void {
    this.#open.clear();
    for (const waiter of waiters) if (hasOffer(waiter)) this.offered(waiter);
  }

  tick(): void {
    for (const offer of this.#failed.splice(0)) this.#schedule(this.#unchecked, offer);
  }

  /**
   * Returns a member that has not confirmed an offer for `timeoutMs`, while clients of other members wait for the
   * same key. A held reply also hides its elements from clients that poll, so it times out later even if none waits.
   * The timeout of a member doubles each time, so that a slow one is served eventually.
   */
  findStalled(timeoutMs: number): NodeId | undefined {
    if (this.#open.size === 0) return undefined;
    const { engine, clock } = this.#parts;
    const nowMs = clock.monotonicMs();
    const holders = new Map<string, NodeId>();
    for (const offer of this.#open.values()) {
      const backoff = this.#backoff.get(offer.member) ?? 1;
      if (nowMs - offer.sinceMs < timeoutMs * Math.min(backoff, backoffMax)) continue;
      offer.sinceMs = nowMs;
      const waiter = engine.waiters.find(offer.id);
      if (waiter === undefined || !hasOffer(waiter) || waiter.term === engine.waiters.presence.term) continue;
      if (waiter.state.confirmation === "received") continue;
      if (
        waiter.state.name === "served" &&
        nowMs - offer.offeredMs >= timeoutMs * uncontendedFactor * backoff
      )
        return this.#stalled(offer.member);
      for (const key of offeredKeys(waiter.state))
        if (!holders.has(queueOf(waiter, key))) holders.set(queueOf(waiter, key), waiter.member);
    }
    for (const waiter of holders.size > 0 ? engine.waiters.all() : [])
      for (let key = waiter.firstKey; key < waiter.endKey; key++) {
        const holder = holders.get(queueOf(waiter, key));
        if (holder !== undefined && holder !== waiter.member) return this.#stalled(holder, backoffMax);
      }
    return undefined;
  }

  #stalled(member: NodeId, limit: number = Number.POSITIVE_INFINITY): NodeId {
    this.#backoff.set(member, Math.min(2 * (this.#backoff.get(member) ?? 1), limit));
    return member;
  }

  /** Defers the next step until the input of this event loop iteration is read, which may include a disconnect. */
  #schedule(step: OpenOffer[], offer: OpenOffer): void {
    step.push(offer);
    if (!this.#isScheduled) this.#parts.clock.nextTurn(() => this.#confirm());
    this.#isScheduled = true;
  }

  #confirm(): void {
    const { originOf, probe, log } = this.#parts;
    for (const offer of this.#unchecked.splice(0)) {
      const origin = originOf(offer.id);
      if (origin !== undefined) probe(origin, () => this.#schedule(this.#checked, offer));
    }
    this.#isScheduled = false;
    const confirmed = this.#checked.splice(0).filter(({ id }) => originOf(id) !== undefined);
    while (confirmed.length > 0) {
      const offers = confirmed.splice(0, offersPerCommandMax);
      const args = encodeCall(["KVORUM", "CONFIRM", ...offers.flatMap(({ id, revision }) => [id, revision])]);
      new Call(log, args, {}, (reply) => {
        if (reply instanceof ReplyError) this.#failed.push(...offers);
      }).submit();
    }
  }
}

function queueOf(waiter: Waiter, key: number): string {
  return `${waiter.db} ${groupOf(waiter)} ${waiter.args.text(key)}`;
}
