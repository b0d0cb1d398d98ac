import { assert } from "../../base/assert.ts";
import { reached } from "../../base/reached.ts";
import type { ForwardReply } from "../../peers/message.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Batch } from "./batch.ts";

/** A message that the leader has not answered after so long is sent again. */
const repeatMs = 150;
/** How long a node's session lives without use. */
export const nodeSessionMs = 60_000;
/**
 * A session that was unused for this part of its life is not used again: it may have expired when the next batch is applied.
 */
const idlePartMax = 1 / 3;

/**
 * Numbers the batches of this node within its own session, and knows where they are. A batch may be sent to several leaders in
 * turn. All members recognise it by its number and apply it once.
 *
 *     number ──► under way: [ the leader of this term has them │ still to be brought to it ] ──► applied
 *
 * Members apply a batch only as the next one of its session. So a batch that was sent to a leader once is sent to each new
 * leader, in order, until it is applied, even if its callers have given up. Its number is never used for another batch. A
 * leader that is another node gets one batch at a time: the next one follows when it has confirmed the one before.
 */
export class Numbering {
  /**
   * The name under which this node finds its session in the log: node, incarnation and boot. The incarnation is needed because a node
   * that lost its directory counts its boots from 1 again, and must not mistake an old session for its own.
   */
  readonly label: string;
  /** Idle timeout of the session, in cluster time. */
  readonly ttlMs: number;
  readonly #clock: Clock;
  /** The session and the number of its next batch. Session 0: there is none. */
  #session = 0;
  #next = 1;
  readonly #underWay: Batch[] = [];
  /** How many batches under way the leader of this term has, as far as this node knows. */
  #brought = 0;
  #term = 0;
  /** When the message was sent that the leader has not answered yet; 0: there is none. */
  #askedMs = 0;
  #usedMs = 0;

  constructor(label: string, ttlMs: number, clock: Clock) {
    this.label = label;
    this.ttlMs = ttlMs;
    this.#clock = clock;
  }

  /** All numbered batches are applied. */
  get isAtRest(): boolean {
    return this.#underWay.length === 0;
  }

  /** The leader was sent a message a short time ago and has not answered it yet. */
  get isWaiting(): boolean {
    return this.#askedMs > 0 && this.#clock.monotonicMs() - this.#askedMs < repeatMs;
  }

  /** Whether the next batch has to wait for a new session: there is none, or it may expire soon. */
  get needsSession(): boolean {
    const isIdle = this.#clock.monotonicMs() - this.#usedMs > this.ttlMs * idlePartMax;
    return this.#session === 0 || (this.isAtRest && isIdle);
  }

  /** The next batch under way that the leader of this term does not have; undefined: it has them all. */
  get next(): Batch | undefined {
    return this.#underWay[this.#brought];
  }

  /** In a new term, all batches under way are sent again: the new leader may have none of them. */
  beginTerm(term: number): void {
    if (term === this.#term) return;
    if (!this.isAtRest) reached("forwarded-to-next-leader");
    this.#term = term;
    this.#brought = 0;
    this.#askedMs = 0;
  }

  /** Gives a batch the next number. The number is used up once `begin` is called. */
  number(batch: Batch): void {
    assert(this.#session !== 0, "a batch is numbered within an open session");
    batch.number(this.#session, this.#next);
  }

  /** The batch with the next number was sent or appended for the first time. */
  begin(batch: Batch): void {
    this.#next++;
    this.#underWay.push(batch);
  }

  /** This node leads, and has appended the next batch under way. */
  brought(): void {
    this.#brought++;
  }

  /** A message was sent to the leader, which is another node. */
  asked(): void {
    this.#askedMs = this.#clock.monotonicMs();
  }

  /** Takes the leader's answer to a forwarded batch. Returns whether the next batch may follow. */
  answered({ session, sequence, refusal }: ForwardReply): boolean {
    if (session === 0 || session !== this.#session || this.next?.sequence !== sequence) return false;
    if (refusal !== undefined) return false;
    this.#askedMs = 0;
    this.#brought++;
    return true;
  }

  /** Finds the batch of this node with this number, unless it is applied. */
  find(session: number, sequence: number): Batch | undefined {
    if (session !== this.#session || session === 0) return undefined;
    return this.#underWay.find((batch) => batch.sequence === sequence);
  }

  /** The batch is applied, and so are all before it. */
  settled(batch: Batch): void {
    const place = this.#underWay.indexOf(batch);
    this.#underWay.splice(0, place + 1);
    this.#brought = Math.max(0, this.#brought - place - 1);
    this.#usedMs = this.#clock.monotonicMs();
  }

  /** An entry that opens a session was applied. `label` names the node, its incarnation and its boot. */
  opened(session: number, label: string): void {
    if (label !== this.label || !this.isAtRest) return;
    this.#session = session;
    this.#next = 1;
    this.#askedMs = 0;
    this.#usedMs = this.#clock.monotonicMs();
  }

  /**
   * The session has expired, or a snapshot was installed that hides what was applied. Returns the batches under way: their
   * outcome is unknown.
   */
  drop(): readonly Batch[] {
    this.#session = 0;
    this.#brought = 0;
    this.#askedMs = 0;
    return this.#underWay.splice(0);
  }
}
