import { assert } from "../../src/base/assert.ts";
import type { Clock } from "../../src/platform/clock.ts";
import { Arguments } from "../../src/protocol/arguments.ts";
import type { Command } from "../../src/protocol/commands/definition.ts";
import type { ReplyWriter } from "../../src/protocol/reply-writer.ts";
import type { NodeStatus } from "../../src/raft/raw-node.ts";
import {
  type Administration,
  type Count,
  DONE,
  LATER,
  type Origin,
  type Persistence,
  type Replica,
  type Request,
  type Store,
  type Unavailability,
  type Verdict,
  type WaitingCommands,
} from "../../src/replica/contract.ts";
import { HOLD, Hold, WaitList } from "../../src/replica/hold.ts";
import type { Chance } from "./chance.ts";

/**
 * How often, in percent, `LateReplica` rejects a request as HOLD, and how often it replies synchronously when
 * it could.
 */
export interface Lateness {
  readonly fullPercent: number;
  readonly donePercent: number;
}

/**
 * A replica that imitates the timing of the log and consensus: it replies several event loop iterations
 * later, in batches, and sometimes reports HOLD. A seed determines all of this. It holds its callers to the
 * `Replica` contract:
 *
 * - An origin submits nothing between HOLD and its release.
 * - The caller may reuse a request's bytes once `submit` returns, so they are copied here.
 */
export class LateReplica implements Replica {
  readonly #inner: Replica;
  readonly #clock: Clock;
  readonly #chance: Chance;
  readonly #lateness: Lateness;
  readonly #lanes: Map<Origin, Lane> = new Map();
  /** The lane of each accepted command, in order of acceptance. It acts as the log that all origins share. */
  readonly #log: Lane[] = [];
  readonly #held: WaitList;
  #isAwake = false;

  constructor(inner: Replica, clock: Clock, chance: Chance, lateness: Lateness) {
    this.#inner = inner;
    this.#clock = clock;
    this.#held = new WaitList(clock, "longWrite");
    this.#chance = chance;
    this.#lateness = lateness;
  }

  get store(): Store {
    return this.#inner.store;
  }

  get waiting(): WaitingCommands {
    const { waiting } = this.#inner;
    return {
      has: (origin) => waiting.has(this.#laneOf(origin)),
      argumentsOf: (origin) => waiting.argumentsOf(this.#laneOf(origin)),
      unblock: (origin, isError, ended) => waiting.unblock(this.#laneOf(origin), isError, ended),
      leave: (origin) => waiting.leave(this.#laneOf(origin)),
      dismiss: (origin, error) => waiting.dismiss(this.#laneOf(origin), error),
    };
  }

  get availability(): Replica["availability"] {
    return this.#inner.availability;
  }

  get unavailability(): Unavailability | undefined {
    return this.#inner.unavailability;
  }

  readonly writeTimes = undefined;

  get status(): NodeStatus | undefined {
    return this.#inner.status;
  }

  get administration(): Administration | undefined {
    return this.#inner.administration;
  }

  get leads(): boolean {
    return this.#inner.leads;
  }

  countHolders(onCount: (others: number) => void): Count {
    return this.#inner.countHolders(onCount);
  }

  get persistence(): Persistence | undefined {
    return this.#inner.persistence;
  }

  submit(request: Request): Verdict {
    const lane = this.#laneOf(request.origin);
    assert(!lane.isFull, "nothing of this origin is offered between HOLD and its release");
    if (this.#chance.percent(this.#lateness.fullPercent)) {
      lane.isFull = true;
      this.#wake();
      return this.#held.add(request.origin);
    }
    if (lane.isIdle && this.#chance.percent(this.#lateness.donePercent)) {
      return this.#apply(lane, { ...request, origin: lane });
    }
    lane.taken.push(copyOf(request, lane));
    this.#log.push(lane);
    this.#wake();
    return LATER;
  }

  async close(): Promise<void> {
    while (this.#isAwake) await new Promise<void>((resolve) => this.#clock.nextTurn(resolve));
    await this.#inner.close();
  }

  #laneOf(origin: Origin): Lane {
    let lane = this.#lanes.get(origin);
    if (lane === undefined) {
      lane = new Lane(origin);
      this.#lanes.set(origin, lane);
    }
    return lane;
  }

  #wake(): void {
    if (this.#isAwake) return;
    this.#isAwake = true;
    this.#clock.nextTurn(() => this.#turn());
  }

  /** Executes some of the accepted commands, and lets some of the origins that got HOLD resume. */
  #turn(): void {
    if (this.#chance.percent(50)) this.#applySome();
    for (const lane of this.#lanes.values()) this.#finishTurn(lane);
    this.#isAwake = false;
    for (const lane of this.#lanes.values()) {
      if (lane.isGone && lane.taken.length === 0) this.#lanes.delete(lane.origin);
      else if ((!lane.isIdle && !this.#inner.waiting.has(lane)) || lane.isFull) this.#wake();
    }
  }

  #applySome(): void {
    let left = 1 + this.#chance.below(1 + this.#log.length);
    while (left-- > 0 && this.#log.length > 0) {
      const lane = this.#log[0]!;
      // A long read is still running in time slices, so the rest of the log waits for it.
      if (lane.isSlicing && !lane.isGone && !this.#inner.waiting.has(lane)) return;
      const verdict = this.#apply(lane, lane.taken[0]!);
      if (verdict === HOLD) return;
      this.#log.shift();
      lane.taken.shift();
      if (verdict === DONE) lane.origin.answered();
    }
  }

  #apply(lane: Lane, request: Request): Verdict {
    const verdict = this.#inner.submit(request);
    assert(verdict !== HOLD || lane.isGone, "full only where a long read was left behind by its origin");
    lane.isSlicing = verdict === LATER;
    if (lane.isSlicing) this.#wake();
    return verdict;
  }

  /**
   * Releases a held origin at a random time, which may be long before or long after the accepted commands get their
   * replies.
   */
  #finishTurn(lane: Lane): void {
    if (!lane.isFull || !this.#chance.percent(30)) return;
    lane.isFull = false;
    this.#held.release(lane.origin);
  }
}

/** The queue of requests from one origin. It stands in for that origin towards the inner replica. */
class Lane implements Origin {
  readonly origin: Origin;
  readonly hold: Hold = new Hold(() => {});
  readonly taken: Request[] = [];
  isFull = false;
  isSlicing = false;

  constructor(origin: Origin) {
    this.origin = origin;
  }

  get out(): ReplyWriter {
    return this.origin.out;
  }

  get isGone(): boolean {
    return this.origin.isGone;
  }

  /**
   * Whether the inner replica still owes a reply. Requests that are only queued in this lane do not count.
   */
  get isWaiting(): boolean {
    return this.isSlicing;
  }

  get isIdle(): boolean {
    return this.taken.length === 0 && !this.isSlicing;
  }

  perform(command: Command, args: Arguments): void {
    this.origin.perform(command, args);
  }

  answered(): void {
    this.isSlicing = false;
    this.origin.answered();
  }

  progressed(): void {
    this.origin.progressed();
  }
}

function copyOf(request: Request, origin: Origin): Request {
  const { args } = request;
  const copy = new Arguments();
  copy.reserve(args.count);
  copy.bytes = Buffer.from(args.bytes.subarray(args.from, args.to));
  copy.count = args.count;
  copy.to = args.to - args.from;
  for (let i = 0; i < args.count; i++) {
    copy.start[i] = args.start[i]! - args.from;
    copy.end[i] = args.end[i]! - args.from;
  }
  return { ...request, args: copy, origin };
}
