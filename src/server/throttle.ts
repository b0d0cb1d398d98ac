import { limits } from "../base/limits.ts";
import type { Clock, Timer } from "../platform/clock.ts";
import { execCommand } from "../protocol/commands/table.ts";
import type { Replica, Request, Store } from "../replica/contract.ts";
import { type HeldClient, WaitList } from "../replica/hold.ts";
import type { ClientState } from "./connection/client-state.ts";

/** The parts of a connection that the throttle needs. */
interface Client extends HeldClient {
  readonly state: Pick<ClientState, "id" | "user" | "remoteAddress">;
}

/** The parts of the replication layer that the throttle needs. */
interface Target {
  readonly availability: Pick<Replica["availability"], "hasData">;
  readonly store: Pick<Store, "scripting" | "finishesWithin">;
}

/**
 * The scripts and transactions of one user and host that were recently aborted for exceeding the time limit.
 * Times are monotonic.
 */
interface Offender {
  /** The IDs of the first few connections with an aborted call. */
  readonly connections: Set<number>;
  /** Number of delays so far. */
  delays: number;
  /** The end of the current delay. */
  untilMs: number;
  /** The earliest time of the next trial run. */
  nextTrialMs: number;
  /** Whether a call was admitted during the current delay because its trial run was short. */
  hasPassedTrial: boolean;
}

/**
 * Once this many connections of a user and host have had an aborted call, newer connections are delayed too.
 * At `poolFrom` connections, all are delayed.
 */
const reconnectingFrom = 2;
const poolFrom = 4;

/**
 * Keeps a client from stalling the cluster with scripts or transactions that repeatedly exceed the time limit
 * (`busy-reply-threshold`) and are aborted. From its second abort on, its long calls are delayed by a
 * multiple of that limit. They are never rejected.
 *
 * A call is long if a trial run on this node, which is always rolled back, exceeds a small share of the time
 * limit. The client's short calls therefore still run, and changing the script's text does not help.
 */
export class Throttle {
  readonly #clock: Clock;
  readonly #replica: () => Target;
  readonly #offenders = new Map<string, Offender>();
  readonly #held: WaitList;
  /** The timer that releases each held client. */
  readonly #timers = new Map<Client, Timer>();
  /** When the last delay ends; 0 if none is running. */
  #untilMs = 0;

  constructor(clock: Clock, replica: () => Target) {
    this.#clock = clock;
    this.#replica = replica;
    this.#held = new WaitList(clock, "throttle");
  }

  /** Records that a script or transaction of this client was aborted for exceeding the time limit. */
  recordAbort({ state }: Client): void {
    const nowMs = this.#clock.monotonicMs();
    const { limitMs } = this.#replica().store.scripting;
    const delayMsMax = limits.throttleFactorMax * limitMs;
    for (const [key, { untilMs }] of this.#offenders)
      if (untilMs + delayMsMax < nowMs) this.#offenders.delete(key);
    const offender = this.#offenders.get(keyOf(state));
    if (offender === undefined) {
      const connections = new Set([state.id]);
      const first = { connections, delays: 0, untilMs: nowMs, nextTrialMs: 0, hasPassedTrial: false };
      this.#offenders.set(keyOf(state), first);
      return;
    }
    if (offender.connections.size < poolFrom) offender.connections.add(state.id);
    if (nowMs >= offender.untilMs) {
      offender.delays++;
      offender.hasPassedTrial = false;
    }
    offender.untilMs =
      nowMs + Math.min(limits.throttleFactorMin * 2 ** (offender.delays - 1) * limitMs, delayMsMax);
    // A script can be short in its trial run and endless afterward. Then all calls have to wait.
    if (offender.hasPassedTrial) offender.nextTrialMs = offender.untilMs;
    this.#untilMs = Math.max(this.#untilMs, offender.untilMs);
  }

  /** Whether a request has to wait. If so, it is held. */
  holds(client: Client, request: Request): boolean {
    return this.#untilMs > 0 && this.#holds(client, request);
  }

  /** Cancels the timer of a client, which would keep a closed connection in memory until its delay ends. */
  forget(client: Client): void {
    this.#timers.get(client)?.cancel();
    this.#timers.delete(client);
  }

  /** Ends all delays, because the node stops. */
  end(): void {
    this.#offenders.clear();
    this.#held.release();
  }

  #holds(client: Client, request: Request): boolean {
    const nowMs = this.#clock.monotonicMs();
    if (nowMs >= this.#untilMs) this.#untilMs = 0;
    if (!hasBudget(request)) return false;
    const offender = this.#offenders.get(keyOf(client.state));
    if (offender === undefined || nowMs >= offender.untilMs || !includes(offender, client)) return false;
    if (nowMs < offender.nextTrialMs)
      return this.#hold(client, Math.min(offender.nextTrialMs, offender.untilMs) - nowMs);
    const { store, availability } = this.#replica();
    // EXEC is admitted while a snapshot is being loaded. A trial run and its rollback would damage that state.
    if (!availability.hasData) return false;
    const trialMs = Math.max(Math.floor(store.scripting.limitMs / trialsPerLimit), limits.reducedScriptMsMin);
    const isShort = store.finishesWithin(trialMs, request);
    if (isShort === undefined) return this.#hold(client, trialMs);
    if (isShort) {
      offender.hasPassedTrial = true;
      return false;
    }
    // Failed trial runs may take a fifth of this node's time, however many connections the client opens.
    const endMs = this.#clock.monotonicMs();
    offender.nextTrialMs = endMs + limits.throttleFactorMin * (endMs - nowMs);
    return this.#hold(client, Math.max(offender.untilMs - endMs, 0));
  }

  #hold(client: Client, forMs: number): true {
    this.#held.add(client);
    this.forget(client);
    const timer = this.#clock.after(Math.ceil(forMs) + 1, () => {
      this.#timers.delete(client);
      this.#held.release(client);
    });
    this.#timers.set(client, timer);
    return true;
  }
}

/** The time limit is divided by this to get the limit of a trial run: 100 ms by default. */
const trialsPerLimit = 50;

/** Returns the user and the host of a connection, without the port. */
function keyOf({ user, remoteAddress }: Client["state"]): string {
  return `${user} ${remoteAddress.slice(0, remoteAddress.lastIndexOf(":"))}`;
}

/** Whether a connection counts as the offender's. Several applications may share a host and a user. */
function includes({ connections }: Offender, { state }: Client): boolean {
  if (connections.size >= poolFrom || connections.has(state.id)) return true;
  return connections.size >= reconnectingFrom && state.id > Math.max(...connections);
}

/** Whether a request is a script or a transaction, possibly with a SESSION ID prefix. */
function hasBudget({ command: { inner } }: Pick<Request, "command">): boolean {
  return inner.script !== undefined || inner === execCommand;
}
