import { emptied } from "../base/emptied.ts";
import type { Clock } from "../platform/clock.ts";

/**
 * The verdict "try again later", of routing, admission control and the replica alike. The client is in a `WaitList`,
 * and submits the same request again when its `Hold` is retried.
 */
export const HOLD = 2;

/**
 * Why a request can be held, and how `write-timeout` applies:
 *
 * - `stall`: it times out if this member completes no write for that long. These reasons share one deadline.
 * - `duration`: it times out after waiting that long.
 * - `never`: it waits for an operation that ends by itself, or is meant to wait, as under CLIENT PAUSE.
 */
export const holdReasons = {
  backpressure: "stall",
  eviction: "stall",
  etcdDatabase: "stall",
  etcdStartup: "stall",
  engineSettings: "duration",
  loading: "duration",
  movingSlots: "duration",
  snapshotMemory: "duration",
  configuredUsers: "never",
  connecting: "never",
  currentUsers: "never",
  existingIndex: "never",
  forwarding: "never",
  guestSession: "never",
  idleTimes: "never",
  login: "never",
  longRead: "never",
  longWrite: "never",
  messageOrder: "never",
  pause: "never",
  pendingWrites: "never",
  slotOwner: "never",
  throttle: "never",
  tracking: "never",
  watchedKeys: "never",
} as const;

export type HoldReason = keyof typeof holdReasons;
type UntimedReason = { [R in HoldReason]: (typeof holdReasons)[R] extends "never" ? R : never }[HoldReason];

/** Returns the error for a request that has waited since a monotonic time, or undefined if it may wait longer. */
export type HoldTimeout = (sinceMs: number) => string | undefined;

/** A source of requests that can be held. */
export interface HeldClient {
  readonly hold: Hold;
  /** Whether the client has disconnected. If so, its replies are dropped. */
  readonly isGone: boolean;
  /** Whether the client has accepted commands that are not answered yet. */
  readonly isWaiting: boolean;
}

/**
 * Requests that follow each other within this time count as one pipeline. They have waited equally long, so they
 * share one timeout and one failure.
 */
export const pipelineGapMs = 250;
/** The interval at which clients retry a request that can time out, which then gets its error. */
const pollMs = 100;

/** The wait of a client's next request. A client has one, and is in at most one `WaitList`, which maintains the fields. */
export class Hold {
  /** Submits the held request again. It is never called from within another call of the client. */
  readonly retry: () => void;
  list: WaitList | undefined = undefined;
  /** The reason of the current or the last wait; undefined once that wait no longer counts toward a timeout. */
  reason: HoldReason | undefined = undefined;
  /** When the pipeline was first held, and when it was last retried or refused, in monotonic ms. */
  sinceMs = 0;
  lastMs = 0;
  /** Whether a request was accepted since the last retry. Such a client is retried after the others. */
  wasServed = false;
  failure: { readonly reason: HoldReason; readonly subject: number; readonly error: string } | undefined =
    undefined;

  constructor(retry: () => void) {
    this.retry = retry;
  }

  isWaitingFor(reason: HoldReason): boolean {
    return this.list?.reason === reason;
  }

  /** Returns the error with which `WaitList.fail` has ended the pipeline's wait for this reason, if any. */
  errorOf(reason: HoldReason, subject: number = 0): string | undefined {
    const { failure } = this;
    return failure?.reason === reason && failure.subject === subject ? failure.error : undefined;
  }

  /** Lets the next wait begin a new timeout, because the client has made progress. */
  restartTimeout(): void {
    this.reason = undefined;
  }

  /** Ends the wait without a retry, for example because the client has disconnected. */
  cancel(): void {
    this.list?.remove(this);
  }
}

/** Returns since when a client's pipeline has waited for the deadline of `reason`; undefined if it has not. */
export function waitStartOf(client: HeldClient, reason: HoldReason, clock: Clock): number | undefined {
  const { hold } = client;
  if (hold.reason === undefined) return undefined;
  const isStall = holdReasons[reason] === "stall" && holdReasons[hold.reason] === "stall";
  if (hold.reason !== reason && !isStall) return undefined;
  // During a stall, the rest of a pipeline may also wait for the replies to its accepted commands.
  if (hold.list !== undefined || (isStall && client.isWaiting)) return hold.sinceMs;
  if (clock.monotonicMs() - hold.lastMs <= pipelineGapMs) return hold.sinceMs;
  hold.restartTimeout();
  return undefined;
}

/** The clients whose requests one rule holds. They are retried in a later event loop iteration, in order of arrival. */
export class WaitList {
  readonly reason: HoldReason;
  readonly #clock: Clock;
  readonly #timeout: HoldTimeout | undefined;
  #held = new Set<Hold>();
  #released = new Set<Hold>();
  #isPollScheduled = false;
  #isRetryScheduled = false;

  constructor(clock: Clock, reason: UntimedReason);
  constructor(clock: Clock, reason: Exclude<HoldReason, UntimedReason>, timeout: HoldTimeout);
  constructor(clock: Clock, reason: HoldReason, timeout?: HoldTimeout) {
    this.reason = reason;
    this.#clock = clock;
    this.#timeout = timeout;
  }

  /** The number of clients that have not been released. */
  get size(): number {
    return this.#held.size;
  }

  /** Holds a client's request, or returns its error if it has timed out. That error never overtakes earlier replies. */
  hold(client: HeldClient): typeof HOLD | string {
    this.add(client);
    const error = this.#timeout?.(client.hold.sinceMs);
    if (error === undefined || client.isWaiting) return HOLD;
    client.hold.cancel();
    return error;
  }

  /** Holds a client's request without checking for a timeout. */
  add(client: HeldClient): typeof HOLD {
    const { hold } = client;
    const nowMs = this.#clock.monotonicMs();
    hold.sinceMs = waitStartOf(client, this.reason, this.#clock) ?? nowMs;
    hold.lastMs = nowMs;
    hold.reason = this.reason;
    if (client.isGone || this.#held.has(hold)) return HOLD;
    hold.cancel();
    hold.list = this;
    this.#held.add(hold);
    if (this.#timeout !== undefined) this.#pollSoon();
    return HOLD;
  }

  /** Retries the requests of all clients, or of one if it is in this list. */
  release(client?: HeldClient): void {
    if (this.#held.size === 0) return;
    if (client === undefined) {
      for (const hold of this.#held) this.#released.add(hold);
      this.#held = emptied(this.#held);
    } else if (this.#held.delete(client.hold)) this.#released.add(client.hold);
    if (this.#isRetryScheduled || this.#released.size === 0) return;
    this.#isRetryScheduled = true;
    this.#clock.nextTurn(() => this.#retryReleased());
  }

  /** Releases all clients with an error, which `Hold.errorOf` returns for the rest of their pipelines. */
  fail(error: string, subject: number = 0): void {
    for (const hold of this.#held) hold.failure = { reason: this.reason, subject, error };
    this.release();
  }

  /** See `Hold.cancel`. */
  remove(hold: Hold): void {
    if (!this.#held.delete(hold)) this.#released.delete(hold);
    hold.list = undefined;
  }

  #pollSoon(): void {
    if (this.#isPollScheduled) return;
    this.#isPollScheduled = true;
    this.#clock.after(pollMs, () => {
      this.#isPollScheduled = false;
      this.release();
    });
  }

  #retryReleased(): void {
    this.#isRetryScheduled = false;
    // Clients take turns, or one long pipeline would use all capacity that becomes free.
    const holds = [...this.#released].sort((a, b) => Number(a.wasServed) - Number(b.wasServed));
    for (const hold of holds) if (this.#released.delete(hold)) this.#retry(hold);
  }

  #retry(hold: Hold): void {
    const { failure } = hold;
    hold.list = undefined;
    hold.lastMs = this.#clock.monotonicMs();
    hold.wasServed = false;
    if (failure !== undefined)
      this.#clock.after(pipelineGapMs, () => {
        if (hold.failure === failure) hold.failure = undefined;
      });
    hold.retry();
  }
}

/** Holds one client's request until `end` resolves. */
export function holdUntil(
  clock: Clock,
  client: HeldClient,
  reason: UntimedReason,
  end: Promise<unknown>,
): typeof HOLD {
  const list = new WaitList(clock, reason);
  void end.then(() => list.release());
  return list.add(client);
}
