import { type Checker, type Violation, Violations } from "../checker.ts";
import { type ChangeLog, type LoggedChange, ownerName } from "./change-log.ts";

interface Lease {
  readonly ttlMs: number;
  renewedMs: number;
  /** In cluster time. */
  deadlineMs: number;
}

/**
 * Keys of a lease go when it ends: not before its life is over since the last renewal, by cluster time, and with the first entry of
 * that time, whatever has become of leaders and members meanwhile.
 */
export class LeaseChecker implements Checker {
  readonly name = "leases";
  readonly #log: ChangeLog;
  readonly #areClocksRight: boolean;
  readonly #violations: Violations = new Violations(this.name);
  readonly #leases: Map<number, Lease> = new Map();
  /** The times of entries, each once. */
  readonly #times: number[] = [];
  /** By the values of keys: whether their owner counts on them now. */
  readonly #owners: Map<string, () => boolean> = new Map();

  /** `areClocksRight`: clocks go as fast as time does, so that clients know when a lease ends. */
  constructor(log: ChangeLog, areClocksRight: boolean) {
    this.#log = log;
    this.#areClocksRight = areClocksRight;
  }

  /** An entry of this time is applied. */
  passed(timeMs: number): void {
    if (timeMs > (this.#times.at(-1) ?? 0)) this.#times.push(timeMs);
  }

  granted(id: number, ttlMs: number, timeMs: number): void {
    if (!this.#leases.has(id)) this.#leases.set(id, { ttlMs, renewedMs: timeMs, deadlineMs: timeMs + ttlMs });
  }

  /** Each member tells this when it comes to it. */
  renewed(id: number, timeMs: number): void {
    const lease = this.#leases.get(id);
    if (lease === undefined || timeMs <= lease.renewedMs || timeMs >= lease.deadlineMs) return;
    lease.renewedMs = timeMs;
    lease.deadlineMs = timeMs + lease.ttlMs;
  }

  /** A client counts on keys with this value for as long as `isHeld` says so. */
  owns(value: string, isHeld: () => boolean): void {
    this.#owners.set(value, isHeld);
  }

  /** A key has changed at this time. */
  changed({ key, state, previous, event, revision }: LoggedChange, timeMs: number): void {
    if (state !== undefined || previous?.lease === undefined || event !== "expired") return;
    const id = Number(previous.lease.readBigInt64BE());
    const lease = this.#leases.get(id);
    const what = `${key} of lease ${id} went at revision ${revision}`;
    const value = ownerName(key, previous.value);
    if (this.#areClocksRight && this.#owners.get(value)?.() === true)
      this.#violations.add(`${what}, and its owner did not know.`);
    if (lease === undefined) return;
    const overMs = timeMs - lease.deadlineMs;
    if (overMs < 0) this.#violations.add(`${what}, ${-overMs} ms before the end.`);
    const due = this.#firstFrom(lease.deadlineMs);
    if (due !== undefined && due < timeMs)
      this.#violations.add(`${what}, ${timeMs - due} ms after an entry at which it should have gone.`);
  }

  /** Keys whose leases have ended, by the last entry. */
  get overdue(): readonly string[] {
    const nowMs = this.#times.at(-1) ?? 0;
    return [...this.#log.present].flatMap(([key, { lease }]) => {
      const known = lease && this.#leases.get(Number(lease.readBigInt64BE()));
      return known !== undefined && known.deadlineMs <= nowMs ? [key] : [];
    });
  }

  /** Whether keys wait for the end of their lease. */
  get hasKeys(): boolean {
    return [...this.#log.present.values()].some(({ lease }) => lease !== undefined);
  }

  finish(): readonly Violation[] {
    for (const key of this.overdue) this.#violations.add(`${key} is still there, and its lease has ended.`);
    return this.#violations.all;
  }

  /** The time of the first entry from this time on. */
  #firstFrom(timeMs: number): number | undefined {
    let at = this.#times.length;
    while (at > 0 && this.#times[at - 1]! >= timeMs) at--;
    return this.#times[at];
  }
}
