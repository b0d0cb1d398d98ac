import { type Checker, type Violation, Violations } from "./checker.ts";

/** What a member reports about itself, next to what is true. */
export interface HealthSample {
  readonly id: string;
  /** Why the member is not ready; "" if it is. */
  readonly unreadiness: string;
  /** The summaries of the alarms that `kvorum status` shows for it. */
  readonly alarms: readonly string[];
  /** For how long a fault has kept it from completing a write; 0 if none does. */
  readonly stuckMs: number;
  /** For how long it has been able to serve; 0 if it is not, or if that is unknown. */
  readonly healthyMs: number;
}

const stuckMsMax = 10_000;
/** The time to reconnect, elect a leader and catch up. */
export const recoveryMsMax = 12_000;
/** Covers timers, and the time to send and answer a long pipeline. */
const replyToleranceMs = 1_000;

/** Invariant 34: readiness, APPLIED and LAG are true, and every request is answered within its timeout. */
export class HealthChecker implements Checker {
  readonly name = "health";
  readonly #violations = new Violations(this.name);
  readonly #lateReplies = new Violations("reply-time");

  sampled({ id, unreadiness, alarms, stuckMs, healthyMs }: HealthSample): void {
    if (stuckMs > stuckMsMax && (unreadiness === "" || alarms.length === 0))
      this.#violations.add(
        `${id} has been stuck for over 10 s, but ${unreadiness === "" ? "is ready" : "has no alarm"}.`,
      );
    if (healthyMs > recoveryMsMax && unreadiness !== "")
      this.#violations.add(`${id} is healthy, but not ready: ${unreadiness}.`);
  }

  /** Called when the status of member `by` shows that member `id` has applied the log up to `reported`. */
  reportedApplied(by: string, id: string, reported: number, actual: number): void {
    if (reported > actual)
      this.#violations.add(`${by} reports that ${id} has applied entry ${reported}, but it is at ${actual}.`);
  }

  /** Called when a request gets its reply, or when the run ends without one. */
  waited(request: string, ms: number, timeoutMs: number): void {
    if (ms > timeoutMs + replyToleranceMs)
      this.#lateReplies.add(
        `${request} had no reply for ${Math.round(ms)} ms. Its timeout is ${timeoutMs} ms.`,
      );
  }

  finish(): readonly Violation[] {
    return [...this.#violations.all, ...this.#lateReplies.all];
  }
}
