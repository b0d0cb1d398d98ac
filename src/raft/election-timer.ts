import type { Config } from "./config.ts";

/**
 * The election timeout. Each attempt uses a new random timeout (Raft paper 5.2), so that members whose
 * attempts collided once are unlikely to collide again.
 *
 * The timer restarts when the member hears from the leader, grants a vote or campaigns (Raft paper 5.2).
 * Restarting it on other messages could keep the member from ever campaigning.
 */
export class ElectionTimer {
  /** Ticks that are added to a normal timeout. See `RawNode.marginTicks`. */
  marginTicks = 0;
  readonly #config: Config;
  #elapsed = 0;
  #timeout: number;
  /**
   * Upper limit of the shortened timeouts used while the leader is known to be dead; 0 to use normal
   * timeouts.
   */
  #shortTimeoutMax = 0;

  constructor(config: Config) {
    this.#config = config;
    this.#timeout = this.#normalTimeout();
  }

  /** Advances the timer by `elapsed` ticks. Returns true if the timeout has expired. */
  tick(elapsed: number): boolean {
    // A paused process could not receive heartbeats. Count a pause as at most one heartbeat interval, to give
    // the leader a chance to be heard.
    this.#elapsed += Math.min(elapsed, this.#config.heartbeatTicks);
    return this.#elapsed >= this.#timeout + (this.#shortTimeoutMax === 0 ? this.marginTicks : 0);
  }

  /**
   * Restarts the timer with a normal timeout, for example after hearing from the leader or granting a vote.
   */
  restart(): void {
    this.#shortTimeoutMax = 0;
    this.#begin(this.#normalTimeout());
  }

  /** Restarts the timer when a campaign begins. The next campaign starts if no leader is elected in time. */
  restartForAttempt(): void {
    if (this.#shortTimeoutMax === 0) {
      this.restart();
      return;
    }
    this.#begin(this.#config.refusedTicksMax + this.#randomUpTo(this.#shortTimeoutMax));
    this.#shortTimeoutMax =
      2 * this.#shortTimeoutMax < this.#config.electionTicksMin ? 2 * this.#shortTimeoutMax : 0;
  }

  /**
   * Shortens the timeout because the leader's process has exited. A short random delay keeps two members from
   * campaigning simultaneously.
   */
  shorten(): void {
    this.#shortTimeoutMax = 2 * this.#config.refusedTicksMax;
    this.#begin(this.#randomUpTo(this.#config.refusedTicksMax));
  }

  #begin(timeout: number): void {
    this.#elapsed = 0;
    this.#timeout = timeout;
  }

  #normalTimeout(): number {
    const { electionTicksMin, electionTicksMax } = this.#config;
    return electionTicksMin - 1 + this.#randomUpTo(electionTicksMax - electionTicksMin);
  }

  /** Returns a random integer from 1 to `max`, inclusive. */
  #randomUpTo(max: number): number {
    return 1 + this.#config.random(max);
  }
}
