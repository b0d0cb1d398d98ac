import type { Clock, Timer } from "../../platform/clock.ts";
import { codes, EtcdError } from "./status.ts";

/** A call that can have a deadline. */
export interface Expiring {
  /** The call's position in `CallDeadlines`, or -1 if it has no deadline. Only `CallDeadlines` changes it. */
  deadlineSlot: number;
  /** Ends the call, which must then remove itself from `CallDeadlines`. */
  refused(error: EtcdError): void;
}

/**
 * Ends the calls whose `grpc-timeout` has passed. Go's client sends a timeout with almost every call, and
 * almost every call finishes long before it. So adding and removing take constant time, and all calls share
 * one timer.
 */
export class CallDeadlines {
  readonly #clock: Clock;
  readonly #calls: Expiring[] = [];
  /** The deadline of each element of `#calls`, in monotonic ms. */
  readonly #deadlinesMs: number[] = [];
  #timer: Timer | undefined;
  /** No deadline is earlier than this. */
  #earliestMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Adds a call that began at `startMs` with the header value `timeout`. Throws EtcdError if that is malformed. */
  add(call: Expiring, startMs: number, timeout: string): void {
    const deadlineMs = startMs + parseTimeout(timeout);
    call.deadlineSlot = this.#calls.push(call) - 1;
    this.#deadlinesMs.push(deadlineMs);
    if (deadlineMs < this.#earliestMs) this.#schedule(deadlineMs);
  }

  remove(call: Expiring): void {
    const slot = call.deadlineSlot;
    if (slot < 0) return;
    const last = this.#calls.pop()!;
    const lastMs = this.#deadlinesMs.pop()!;
    call.deadlineSlot = -1;
    if (last === call) return;
    last.deadlineSlot = slot;
    this.#calls[slot] = last;
    this.#deadlinesMs[slot] = lastMs;
  }

  close(): void {
    this.#timer?.cancel();
  }

  #schedule(deadlineMs: number): void {
    const delayMs = Math.min(Math.max(deadlineMs - this.#clock.monotonicMs(), delayMsMin), delayMsMax);
    this.#earliestMs = deadlineMs;
    this.#timer?.cancel();
    this.#timer = this.#clock.after(delayMs, () => this.#expire());
  }

  #expire(): void {
    const nowMs = this.#clock.monotonicMs();
    const expired = this.#calls.filter((_, slot) => this.#deadlinesMs[slot]! <= nowMs);
    for (const call of expired) call.refused(deadlineExceeded);
    this.#earliestMs = this.#deadlinesMs.reduce((a, b) => Math.min(a, b), Number.POSITIVE_INFINITY);
    if (this.#calls.length > 0) this.#schedule(this.#earliestMs);
  }
}

/** Converts a `grpc-timeout` value, which is up to eight digits followed by a unit, to ms. */
function parseTimeout(text: string): number {
  if (!/^\d{1,8}[HMSmun]$/.test(text)) throw new EtcdError(codes.internal, `malformed grpc-timeout: ${text}`);
  return Number.parseInt(text, 10) * unitsMs[text.at(-1)!]!;
}

const unitsMs: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 1e-3,
  n: 1e-6,
};
/** The shortest timer delay. It limits how often all open calls are scanned. */
const delayMsMin = 10;
/** The longest timer delay that Node.js supports. */
const delayMsMax = 2 ** 31 - 1;
const deadlineExceeded = new EtcdError(codes.deadlineExceeded, "context deadline exceeded");
