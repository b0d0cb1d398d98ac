import type { Config } from "../../raft/config.ts";
import { sleepMsMax, tickMs } from "../tick.ts";

/** The time without entries, reads and elections after which a member counts as idle. */
const idleAfterMs = 300;
/** With fewer heartbeat intervals in a leader's timeout, it cannot afford to skip any. */
const intervalsPerTimeoutMin = 8;

/**
 * Decides when a leader may delay its heartbeats, which are most of the work of an idle cluster. Followers make the
 * same decision, so that they do not take the delay for a stall. Times are those of `Roster.nowMs`.
 */
export class IdleHeartbeats {
  /** The time that may currently be added to the heartbeat interval. It is at most one more interval. */
  delayMs = 0;
  readonly #delayMsMax: number;
  #activeMs: number;
  /** The last time at which a delay was allowed. */
  #idleMs = Number.NEGATIVE_INFINITY;

  constructor(config: Pick<Config, "heartbeatTicks" | "checkQuorumTicks">, nowMs: number) {
    const heartbeatMs = config.heartbeatTicks * tickMs;
    const canSkip = config.checkQuorumTicks >= intervalsPerTimeoutMin * config.heartbeatTicks;
    this.#delayMsMax = canSkip ? Math.max(0, Math.min(heartbeatMs, sleepMsMax - heartbeatMs)) : 0;
    this.#activeMs = nowMs;
  }

  /** Records Raft output other than heartbeats and their replies. */
  recordActivity(nowMs: number): void {
    this.#activeMs = nowMs;
    this.delayMs = 0;
  }

  /** Updates `delayMs`. */
  advance(nowMs: number): void {
    const isIdle = nowMs - this.#activeMs >= idleAfterMs;
    this.delayMs = isIdle ? this.#delayMsMax : 0;
    if (isIdle) this.#idleMs = nowMs;
  }

  /** Returns the part of a member's silence, which ended at `nowMs`, that a delayed heartbeat does not explain. */
  unexplainedMs(silentMs: number, nowMs: number): number {
    return this.#idleMs >= nowMs - silentMs ? silentMs - this.#delayMsMax : silentMs;
  }
}
