import { assert } from "../../../base/assert.ts";
import { limits } from "../../../base/limits.ts";
import { reached } from "../../../base/reached.ts";
import { type ApplyContext, endsAt } from "../../storage/keys/apply-context.ts";
import type { EngineRules } from "../../version.ts";
import { SessionQueue } from "./session-queue.ts";

/**
 * Makes writes idempotent by remembering which writes of a client, or which batches of a member, were
 * applied. The sender gives each a sequence number, whose status is:
 *
 *     below `low`                finished; never applied again
 *     from `low`, in `replies`   applied; the client may still ask for the reply
 *     from `low`, otherwise      not applied yet
 */
export class Session {
  /**
   * The revision of the write that opened the session. No other session ever gets this ID, even after a
   * restore or in another shard.
   */
  readonly id: number;
  readonly ttlMs: number;
  /** The cluster time at which the session expires. Each use resets it to the current time plus `ttlMs`. */
  deadline: number;
  /** The lowest sequence number that may still be applied or retried. Only `Sessions.interrupt` lowers it. */
  low = 1;
  /**
   * Stored replies by sequence number, encoded as in protocol/kept-reply.ts and held as latin1 text. The
   * value is undefined if the reply was too long to store.
   */
  readonly replies: Map<number, string | undefined> = new Map();
  /** Bytes of memory that `replies` take. */
  replyBytes = 0;
  /**
   * Set if the session belongs to a link between shards (link-replies.ts). A sealed one executes no more commands.
   * Only the numbers of its replies are replicated state: their texts may differ between members.
   */
  link: "open" | "sealed" | undefined = undefined;
  /** The session's index in the SessionQueue heap. */
  heapIndex = 0;

  constructor(id: number, ttlMs: number, deadline: number) {
    this.id = id;
    this.ttlMs = ttlMs;
    this.deadline = deadline;
  }
}

/** Copy-on-write hook of a snapshot in progress, which receives each session just before it changes. */
export interface SessionSaver {
  save(session: Session): void;
}

/**
 * The deduplication result for a batch of writes that a member has forwarded: "apply", or why it is skipped
 * (already applied, an earlier batch is missing, or no such session).
 */
export type Admission = "apply" | "duplicate" | "gap" | "unknown";

/** The copy that continues an interrupted batch, the number of its executed commands, its remaining page budget, and its `ScriptTime.burstTime`. */
export type Interruption = readonly [
  attempt: number,
  position: number,
  pageStepsLeft: number,
  burstTime: number,
];

/** What a batch passes to the next one: the cluster time at which its counted work ends, and its `ScriptTime.burstTime`. */
export type Carryover = readonly [busyUntil: number, burstTime: number];

/** An `Interruption` is stored as the reply of its batch, after this prefix. It is valid RESP, but no real reply has the leading zero. */
const interruptionPrefix = "*01\r\n-";
/** A `Carryover` is stored in the same way, as the reply of the next batch. */
const carryoverPrefix = "*01\r\n+";

/**
 * All open sessions. Expired ones are removed in deadline order (ties by ID), a limited number at a time, so
 * those that await removal are still replicated state and part of snapshots.
 *
 * Every member checks the session limits while applying a write, so the limits can change only with a new engine
 * version. They date from version 1.
 */
export class Sessions {
  /** Set while a snapshot in progress still needs sessions. */
  saver: SessionSaver | undefined = undefined;
  /** Local: the memory of the replies of link sessions, which does not count toward the limit for clients. */
  linkReplyBytes = 0;

  readonly #context: ApplyContext;
  readonly #state: { readonly rules: EngineRules };
  readonly #onEnded: (id: number) => void;
  readonly #byId = new Map<number, Session>();
  readonly #queue = new SessionQueue();
  /** The IDs of the sessions whose next batch is partly applied. */
  readonly #interrupted = new Set<number>();
  #replyBytes = 0;

  /** `onEnded` is called when a session is closed or has expired. */
  constructor(context: ApplyContext, state: { readonly rules: EngineRules }, onEnded: (id: number) => void) {
    this.#context = context;
    this.#state = state;
    this.#onEnded = onEnded;
  }

  get size(): number {
    return this.#byId.size;
  }

  /** The earliest deadline in cluster time; Infinity without sessions. */
  get earliestDeadline(): number {
    return this.#queue.first?.deadline ?? Number.POSITIVE_INFINITY;
  }

  get residentBytes(): number {
    return this.#replyBytes + this.linkReplyBytes + this.#byId.size * sessionBytes;
  }

  /** All sessions, in no particular order. */
  all(): IterableIterator<Session> {
    return this.#byId.values();
  }

  /** The error reply for opening a session while too many are open, or "" if one may be opened. */
  get openRefusal(): string {
    if (this.#byId.size < limits.sessionsMax) return "";
    return `BUSY ${limits.sessionsMax} sessions are open, and no more may be: close some, or wait until they expire`;
  }

  open(id: number, ttlMs: number): void {
    this.#add(new Session(id, ttlMs, this.#context.now + ttlMs));
  }

  /** Whether a session is open, or has expired and awaits removal. */
  has(id: number): boolean {
    return this.#byId.has(id);
  }

  /** Finds an open session. Undefined if it was never opened, is closed, or has expired. */
  find(id: number): Session | undefined {
    const session = this.#byId.get(id);
    return session === undefined || session.deadline <= this.#context.now ? undefined : session;
  }

  /** Extends a session's TTL, and drops its replies below `low`, which the client no longer needs. */
  use(session: Session, low: number): void {
    this.saver?.save(session);
    session.deadline = Math.max(session.deadline, this.#context.now + session.ttlMs);
    this.#queue.postponed(session);
    if (low <= session.low) return;
    for (const sequence of sequencesBelow(session, low)) this.#forget(session, sequence);
    session.low = low;
    if (this.hasInterruptions) this.#interrupted.delete(session.id);
  }

  /**
   * Returns the error reply for a new write if its reply might exceed the session limits, or "" if it may
   * run.
   */
  writeRefusal(session: Session): string {
    if (session.replies.size >= limits.sessionRepliesMax)
      return `BUSY the session has ${limits.sessionRepliesMax} replies that may be asked for, ${tooMany}`;
    if (session.replyBytes + largestReply > limits.sessionBytesMax)
      return `BUSY the session's replies take ${session.replyBytes} bytes of ${limits.sessionBytesMax}, ${tooMany}`;
    if (this.#replyBytes + largestReply > limits.sessionsBytesMax)
      return `BUSY the replies of all sessions take ${this.#replyBytes} bytes of ${limits.sessionsBytesMax}, ${tooMany}`;
    return "";
  }

  /**
   * Stores the reply of an applied write; call `use` first. `reply` is undefined if it is too long to store.
   */
  keep(session: Session, sequence: number, reply: string | undefined): void {
    assert(!session.replies.has(sequence) && sequence >= session.low, "a write is applied once");
    // Blocked commands passed `writeRefusal` when they started, and other replies may have used the space since.
    const freeBytes = Math.min(
      limits.sessionBytesMax - session.replyBytes,
      limits.sessionsBytesMax - this.#replyBytes,
    );
    const fits =
      session.link !== undefined || replyBytes(reply) <= freeBytes || !this.#state.rules.isolatedLimits;
    this.#store(session, sequence, fits ? reply : undefined);
  }

  #store(session: Session, sequence: number, stored: string | undefined): void {
    const bytes = replyBytes(stored);
    session.replies.set(sequence, stored);
    session.replyBytes += bytes;
    this.#count(session, bytes);
  }

  close(session: Session): void {
    this.saver?.save(session);
    this.#remove(session);
    this.#onEnded(session.id);
  }

  /** Adds `pauseMs` to the deadlines of the open sessions that expire by the cluster time `until`. */
  extend(until: number, pauseMs: number): void {
    if (this.earliestDeadline > until) return;
    for (const session of this.#byId.values()) {
      if (session.deadline <= this.#context.now || session.deadline > until) continue;
      this.saver?.save(session);
      session.deadline += pauseMs;
      this.#queue.postponed(session);
    }
  }

  /** Removes up to `limit` expired sessions. Returns how many were removed. */
  expire(limit: number): number {
    let removed = 0;
    for (; removed < limit; removed++) {
      const { first } = this.#queue;
      if (first === undefined || first.deadline > this.#context.now) break;
      this.close(first);
    }
    return removed;
  }

  /**
   * Decides whether a member's batch is applied. Only the session's next sequence number is accepted, so no
   * batch is duplicated, skipped or reordered. Replies to batches are not stored.
   */
  admit(id: number, sequence: number): Admission {
    const session = this.find(id);
    if (session === undefined) return "unknown";
    const { low } = session;
    this.use(session, sequence === low ? low + 1 : low);
    if (sequence === low) return "apply";
    reached(sequence < low ? "forwarded-again-and-applied-once" : "forwarded-out-of-order");
    return sequence < low ? "duplicate" : "gap";
  }

  /**
   * Reopens the sequence number of the batch that is being applied, so that later batches are out of order until
   * a further copy completes it. Returns false if a command of the batch has closed or used the session.
   */
  interrupt(id: number, sequence: number, interruption: Interruption): boolean {
    const session = this.find(id);
    if (session?.low !== sequence + 1) return false;
    this.saver?.save(session);
    session.low = sequence;
    this.#store(session, sequence, `${interruptionPrefix}${interruption.join(" ")}\r\n`);
    this.#interrupted.add(id);
    return true;
  }

  get hasInterruptions(): boolean {
    return this.#interrupted.size > 0;
  }

  interruptionOf(id: number, sequence: number): Interruption | undefined {
    const session = this.#interrupted.has(id) ? this.find(id) : undefined;
    if (session?.low !== sequence) return undefined;
    const fields = session.replies.get(sequence)!.slice(interruptionPrefix.length).split(" ");
    return [Number(fields[0]), Number(fields[1]), Number(fields[2]), Number(fields[3])];
  }

  /** Stores `carryover` until the batch with this number is admitted, provided that it is the next one. */
  carryOver(id: number, sequence: number, carryover: Carryover): void {
    const session = this.find(id);
    if (session?.low !== sequence) return;
    this.saver?.save(session);
    this.#forget(session, sequence);
    this.#store(session, sequence, `${carryoverPrefix}${carryover.join(" ")}\r\n`);
  }

  carryoverOf(id: number, sequence: number): Carryover | undefined {
    const stored = this.find(id)?.replies.get(sequence);
    if (!stored?.startsWith(carryoverPrefix)) return undefined;
    const fields = stored.slice(carryoverPrefix.length).split(" ");
    return [Number(fields[0]), Number(fields[1])];
  }

  /** Adds a session from a snapshot. Returns false if its id exists already. */
  restore(session: Session): boolean {
    if (this.#byId.has(session.id)) return false;
    for (const reply of session.replies.values()) session.replyBytes += replyBytes(reply);
    this.#count(session, session.replyBytes);
    if (session.replies.get(session.low)?.startsWith(interruptionPrefix)) this.#interrupted.add(session.id);
    this.#add(session);
    return true;
  }

  /** Adds a session of another shard. If it is open here too, it gets the replies of both. */
  merge(other: Session): void {
    const own = this.#byId.get(other.id);
    if (own !== undefined) {
      this.saver?.save(own);
      this.#remove(own);
      other.deadline = Math.max(other.deadline, own.deadline);
      other.low = Math.max(other.low, own.low);
      if (own.link === "sealed") other.link = own.link;
      for (const [sequence, reply] of own.replies) other.replies.set(sequence, reply);
      for (const sequence of other.replies.keys()) if (sequence < other.low) other.replies.delete(sequence);
    }
    this.restore(other);
  }

  clear(): void {
    this.#byId.clear();
    this.#interrupted.clear();
    this.#queue.clear();
    this.#replyBytes = 0;
    this.linkReplyBytes = 0;
  }

  #count({ link }: Session, bytes: number): void {
    if (link === undefined) this.#replyBytes += bytes;
    else this.linkReplyBytes += bytes;
  }

  #add(session: Session): void {
    assert(!this.#byId.has(session.id), "no two sessions have the same id");
    this.#byId.set(session.id, session);
    this.#queue.add(session);
    endsAt(this.#context, session.deadline);
  }

  #remove(session: Session): void {
    this.#byId.delete(session.id);
    this.#interrupted.delete(session.id);
    this.#queue.remove(session);
    this.#count(session, -session.replyBytes);
  }

  #forget(session: Session, sequence: number): void {
    const bytes = replyBytes(session.replies.get(sequence));
    if (!session.replies.delete(sequence)) return;
    session.replyBytes -= bytes;
    this.#count(session, -bytes);
  }
}

/**
 * The sequence numbers below `low` that may have a reply. Iterates over the numbers or the replies, whichever
 * are fewer.
 */
function sequencesBelow(session: Session, low: number): number[] {
  const from = session.low;
  const { replies } = session;
  if (low - from > replies.size) return [...replies.keys()].filter((sequence) => sequence < low);
  return Array.from({ length: low - from }, (_, i) => from + i);
}

function replyBytes(reply: string | undefined): number {
  return replyOverhead + (reply?.length ?? 0);
}

/** The memory overhead of a stored reply in bytes: a map entry and object headers. */
const replyOverhead = 64;
/** The estimated memory of a session in bytes, without its replies. */
const sessionBytes = 256;
const largestReply: number = replyOverhead + limits.sessionReplyBytesMax;
const tooMany = "and no more may be kept: raise the lowest outstanding sequence, or wait";
