import { assert } from "../../base/assert.ts";
import { reached } from "../../base/reached.ts";
import type { ForwardReply } from "../../peers/message.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Batch } from "./batch.ts";

/** Time after which a message that the leader has not acknowledged is sent again. */
const resendMs = 150;
/** Time after which a follower sends an interrupted batch again, since an acknowledgment may be that of an earlier copy. */
const repeatMs = 2_000;
/** Default idle timeout of a node's session. */
export const nodeSessionMs = 60_000;
/**
 * Fraction of its timeout after which an idle session is replaced, because it could expire before the next
 * batch is applied.
 */
const idleFractionMax = 1 / 3;

/**
 * Gives this node's batches sequence numbers within its own session, and tracks them until they are applied.
 * A batch may be sent to several successive leaders. All members deduplicate it by its number and apply it
 * once.
 *
 *     number ──► in flight: [ delivered to the leader of this term │ not delivered yet ] ──► applied
 *
 * Members apply a batch only if it is the next one of its session. So a batch that was sent once is resent to
 * each new leader, in order, until it is applied, even if its clients have timed out. Its number is never
 * reused. A remote leader gets the next batch only after it has acknowledged the previous one.
 */
export class BatchSequencer {
  /**
   * The label by which this node recognizes its session in the log: `nodeId:incarnation:boot`. The
   * incarnation identifies the data directory. A node that lost its directory restarts its boot count at 1,
   * and must not mistake an old session for its own.
   */
  readonly label: string;
  /** Idle timeout of the session, measured by the timestamps of log entries. */
  readonly ttlMs: number;
  readonly #clock: Clock;
  /** The session ID, or 0 if there is none. `#next` is the sequence number of the next batch. */
  #session = 0;
  #next = 1;
  readonly #inFlight: Batch[] = [];
  /** Number of in-flight batches that the leader of this term is known to have. */
  #delivered = 0;
  #term = 0;
  /** When the unacknowledged message to the leader was sent; 0 if there is none. */
  #sentMs = 0;
  #usedMs = 0;
  /** When the in-flight batches are sent again if the first one is interrupted or was skipped. */
  #repeatAtMs = 0;
  /** The highest sequence number of which an interruption has skipped a copy. That copy may be the acknowledged one. */
  #lastSkipped = 0;

  constructor(label: string, ttlMs: number, clock: Clock) {
    this.label = label;
    this.ttlMs = ttlMs;
    this.#clock = clock;
  }

  /** Whether all numbered batches are applied. */
  get isIdle(): boolean {
    return this.#inFlight.length === 0;
  }

  /** When the oldest in-flight batch got its first command, in monotonic ms; Infinity if there is none. */
  get oldestMs(): number {
    return this.#inFlight[0]?.sinceMs ?? Number.POSITIVE_INFINITY;
  }

  /** Whether a message to the leader is unacknowledged and not yet due to be resent. */
  get isWaiting(): boolean {
    return this.#sentMs > 0 && this.#clock.monotonicMs() - this.#sentMs < resendMs;
  }

  /** Whether the next batch has to wait for a new session: there is none, or it may expire soon. */
  get needsSession(): boolean {
    const isIdle = this.#clock.monotonicMs() - this.#usedMs > this.ttlMs * idleFractionMax;
    return this.#session === 0 || (this.isIdle && isIdle);
  }

  /** Whether the session is replaced soon unless a batch uses it. */
  get needsRenewal(): boolean {
    const idleMs = this.#clock.monotonicMs() - this.#usedMs;
    return this.isIdle && !this.needsSession && idleMs > 0.75 * this.ttlMs * idleFractionMax;
  }

  /**
   * The first in-flight batch that the leader of this term does not have; undefined if it has all of them.
   */
  get next(): Batch | undefined {
    return this.#inFlight[this.#delivered];
  }

  /**
   * In a new term, marks all in-flight batches to be resent, because the new leader may have none of them.
   */
  beginTerm(term: number): void {
    if (term === this.#term) return;
    if (!this.isIdle) reached("forwarded-to-next-leader");
    this.#term = term;
    this.#repeatAtMs = 0;
    this.#delivered = 0;
    this.#sentMs = 0;
  }

  /**
   * Gives a batch the next sequence number. It is in flight from before its first append, because that can apply
   * earlier entries, which may open another session or find that this one has expired.
   */
  begin(batch: Batch): void {
    assert(this.#session !== 0, "a batch is numbered within an open session");
    batch.number(this.#session, this.#next++);
    this.#inFlight.push(batch);
  }

  /** Undoes `begin` for a batch that this node has refused to append, so that the next one gets its number. */
  withdraw(batch: Batch): void {
    batch.forgetNumber();
    if (this.#inFlight.pop() !== undefined) this.#next--;
  }

  /** Records that this node, as the leader, has appended a batch, unless the entries that it applied meanwhile have changed `next`. */
  delivered(batch: Batch): void {
    if (this.next === batch) this.#delivered++;
  }

  /** Records that a message was sent to a remote leader. */
  asked(): void {
    this.#sentMs = this.#clock.monotonicMs();
  }

  /** Restarts the resend timeout because the leader is busy. It would later append every copy that it got. */
  postponeResend(): void {
    if (this.#sentMs > 0) this.asked();
  }

  /** Handles the leader's reply to a forwarded batch. Returns whether the next batch may be sent. */
  answered({ session, sequence, refusal }: ForwardReply): boolean {
    return refusal === undefined && this.acknowledged(session, sequence);
  }

  /** Records that the leader has the batch with this number. Returns whether the next batch may be sent. */
  acknowledged(session: number, sequence: number): boolean {
    if (session === 0 || session !== this.#session || this.next?.sequence !== sequence) return false;
    this.#sentMs = 0;
    this.#delivered++;
    return true;
  }

  /** Returns this node's in-flight batch with this number, if there is one. */
  find(session: number, sequence: number): Batch | undefined {
    if (session !== this.#session || session === 0) return undefined;
    return this.#inFlight.find((batch) => batch.sequence === sequence);
  }

  /** Records that this batch and all before it are applied. */
  settled(batch: Batch): void {
    const position = this.#inFlight.indexOf(batch);
    this.#inFlight.splice(0, position + 1);
    // An earlier copy of the unacknowledged batch was applied.
    if (position >= this.#delivered) this.#sentMs = 0;
    this.#delivered = Math.max(0, this.#delivered - position - 1);
    this.#usedMs = this.#clock.monotonicMs();
  }

  /** Records that a copy of this batch was out of order. The leader may lack any earlier one, so all are sent again. */
  rejected(batch: Batch): void {
    if (this.#inFlight[0]?.entry === "interrupted") {
      this.#lastSkipped = Math.max(this.#lastSkipped, batch.sequence);
      return;
    }
    const position = this.#inFlight.indexOf(batch);
    if (position < 0 || position >= this.#delivered) return;
    this.#delivered = 0;
    this.#sentMs = 0;
  }

  /** Records that the oldest batch was interrupted. Members skip the logged copies of all later ones. */
  interrupted(batch: Batch, nextAttempt: number): void {
    batch.setAttempt(nextAttempt);
    this.#repeatAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Marks an interrupted or skipped batch and all later ones to be sent again, if that is due. */
  repeatInterrupted(leads: boolean): void {
    const first = this.#inFlight[0];
    if (first === undefined || !(first.entry === "interrupted" || first.sequence <= this.#lastSkipped))
      return;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#repeatAtMs) return;
    this.#repeatAtMs = leads ? Number.POSITIVE_INFINITY : nowMs + repeatMs;
    for (const batch of this.#inFlight.slice(1)) batch.setAttempt(1);
    this.#delivered = 0;
    this.#sentMs = 0;
  }

  /** Called when an entry that opens a session is applied. Adopts the session if `label` is this node's. */
  opened(session: number, label: string): void {
    if (label !== this.label || !this.isIdle) return;
    this.#session = session;
    this.#next = 1;
    this.#lastSkipped = 0;
    this.#sentMs = 0;
    this.#usedMs = this.#clock.monotonicMs();
  }

  /**
   * Abandons the session, because it has expired or a snapshot was installed. A snapshot does not show which
   * batches were applied. Returns the in-flight batches, whose outcome is unknown.
   */
  drop(): readonly Batch[] {
    this.#session = 0;
    this.#delivered = 0;
    this.#sentMs = 0;
    return this.#inFlight.splice(0);
  }
}
