import { limits } from "../../../src/base/limits.ts";
import { type Checker, type Violation, Violations } from "../checker.ts";
import { type ChangeLog, type LoggedChange, ownerName } from "./change-log.ts";

interface Lease {
  readonly ttlMs: number;
  renewedMs: number;
  /** The time that extensions have added since the last renewal, apart from the outages themselves. */
  gainedMs: number;
  /** The simulated time before which the lease must not expire, because its owner needs time after an outage. */
  safeUntilMs: number;
  /** The expiry time, in cluster time. */
  deadlineMs: number;
}

/**
 * Checks that a lease's keys are deleted exactly when it expires: not before its TTL has passed in cluster
 * time since the last renewal, and with the first log entry at or after that time, regardless of leader and
 * membership changes. Only a logged extension postpones that time. After an outage, the owner of a lease
 * must have time to renew it.
 */
export class LeaseChecker implements Checker {
  readonly name = "leases";
  readonly #log: ChangeLog;
  readonly #areClocksRight: boolean;
  readonly #violations: Violations = new Violations(this.name);
  readonly #leases: Map<number, Lease> = new Map();
  readonly #extensions: Set<string> = new Set();
  /** The distinct timestamps of the applied entries. */
  readonly #times: number[] = [];
  /** For each key value, a function that returns whether its owner currently relies on the key. */
  readonly #owners: Map<string, () => boolean> = new Map();

  /** `areClocksRight` means that clocks do not drift, so clients know when a lease expires. */
  constructor(log: ChangeLog, areClocksRight: boolean) {
    this.#log = log;
    this.#areClocksRight = areClocksRight;
  }

  /** Records that an entry with this timestamp was applied. */
  passed(timeMs: number): void {
    if (timeMs > (this.#times.at(-1) ?? 0)) this.#times.push(timeMs);
  }

  granted(id: number, ttlMs: number, timeMs: number): void {
    if (this.#leases.has(id)) return;
    this.#leases.set(id, {
      ttlMs,
      renewedMs: timeMs,
      gainedMs: 0,
      safeUntilMs: 0,
      deadlineMs: timeMs + ttlMs,
    });
  }

  /** Records a renewal. Every member reports it when it applies the entry. */
  renewed(id: number, timeMs: number): void {
    const lease = this.#leases.get(id);
    if (lease === undefined || timeMs <= lease.renewedMs || timeMs >= lease.deadlineMs) return;
    lease.renewedMs = timeMs;
    lease.gainedMs = 0;
    lease.safeUntilMs = 0;
    lease.deadlineMs = timeMs + lease.ttlMs;
  }

  /** Records KVORUM EXTEND, applied at cluster time `timeMs`. Every member reports it, but it counts once. */
  extended(timeMs: number, nowMs: number, pauseMs: number, totalMs: number): void {
    const name = `${nowMs} ${pauseMs}`;
    if (this.#extensions.has(name)) return;
    this.#extensions.add(name);
    for (const lease of this.#leases.values()) {
      const { deadlineMs, gainedMs, ttlMs } = lease;
      if (deadlineMs <= timeMs || deadlineMs > nowMs + limits.renewalGraceMs) continue;
      const latestMs = Math.min(nowMs + ttlMs, deadlineMs + totalMs - gainedMs);
      lease.deadlineMs = Math.max(deadlineMs, Math.min(deadlineMs + pauseMs, latestMs));
      lease.gainedMs += lease.deadlineMs - deadlineMs;
    }
  }

  /** Records KVORUM EXTEND for an outage, applied at cluster time `timeMs`. It counts once. */
  extendedAfterOutage(timeMs: number, nowMs: number, outageMs: number, graceMs: number): void {
    const name = `outage ${nowMs} ${outageMs}`;
    if (this.#extensions.has(name)) return;
    this.#extensions.add(name);
    for (const lease of this.#leases.values()) {
      const { deadlineMs, gainedMs, ttlMs } = lease;
      if (deadlineMs <= timeMs || deadlineMs > nowMs + graceMs) continue;
      const shiftedMs = Math.min(Math.max(deadlineMs + outageMs, nowMs), nowMs + ttlMs);
      const graceEndMs = Math.min(nowMs, shiftedMs - gainedMs) + Math.min(graceMs, ttlMs);
      lease.deadlineMs = Math.max(deadlineMs, shiftedMs, graceEndMs);
      lease.gainedMs += Math.max(0, graceEndMs - shiftedMs);
    }
  }

  /**
   * Records that a new leader began to serve no earlier than the simulated time `simulatedMs`. This is observed
   * independently of what the leader logs.
   */
  outageEnded(simulatedMs: number): void {
    for (const lease of this.#leases.values()) {
      if (lease.deadlineMs <= (this.#times.at(-1) ?? 0) || lease.gainedMs > 0) continue;
      const graceMs = Math.min(lease.ttlMs, limits.renewalGraceMs);
      lease.safeUntilMs ||= simulatedMs + (graceMs - 1) / (1 + limits.clusterTimeSlew);
    }
  }

  /** Records that a client relies on keys with this value for as long as `isHeld` returns true. */
  owns(value: string, isHeld: () => boolean): void {
    this.#owners.set(value, isHeld);
  }

  /** Records that a key changed at cluster time `timeMs`, and at the simulated time `simulatedMs`. */
  changed(
    { key, state, previous, event, revision }: LoggedChange,
    timeMs: number,
    simulatedMs: number,
  ): void {
    if (state !== undefined || previous?.lease === undefined || event !== "expired") return;
    const id = Number(previous.lease.readBigInt64BE());
    const lease = this.#leases.get(id);
    const what = `${key} of lease ${id} went at revision ${revision}`;
    const value = ownerName(key, previous.value);
    if (this.#areClocksRight && this.#owners.get(value)?.() === true)
      this.#violations.add(`${what}, and its owner did not know.`);
    if (lease === undefined) return;
    if (this.#areClocksRight && simulatedMs < lease.safeUntilMs)
      this.#violations.add(`${what}, before its owner could renew it after an outage.`);
    const overMs = timeMs - lease.deadlineMs;
    if (overMs < 0) this.#violations.add(`${what}, ${-overMs} ms before the end.`);
    const due = this.#firstFrom(lease.deadlineMs);
    if (due !== undefined && due < timeMs)
      this.#violations.add(`${what}, ${timeMs - due} ms after an entry at which it should have gone.`);
  }

  /** The keys that still exist although their leases had expired as of the last entry. */
  get overdue(): readonly string[] {
    const nowMs = this.#times.at(-1) ?? 0;
    return [...this.#log.present].flatMap(([key, { lease }]) => {
      const known = lease && this.#leases.get(Number(lease.readBigInt64BE()));
      return known !== undefined && known.deadlineMs <= nowMs ? [key] : [];
    });
  }

  /** Whether any key is still attached to a lease. */
  get hasKeys(): boolean {
    return [...this.#log.present.values()].some(({ lease }) => lease !== undefined);
  }

  finish(): readonly Violation[] {
    for (const key of this.overdue) this.#violations.add(`${key} is still there, and its lease has ended.`);
    return this.#violations.all;
  }

  /** Returns the timestamp of the first entry at or after `timeMs`. */
  #firstFrom(timeMs: number): number | undefined {
    let at = this.#times.length;
    while (at > 0 && this.#times[at - 1]! >= timeMs) at--;
    return this.#times[at];
  }
}
