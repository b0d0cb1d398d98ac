import { rulesAt } from "../../src/engine/version.ts";
import type { Member } from "../../src/replica/member.ts";
import type { Violation } from "../checkers/checker.ts";
import { type ClockErrors, TrueTime } from "../checkers/cluster/true-time.ts";
import type { SimMachine } from "../machine/machine.ts";
import type { SimWorld } from "../world/world.ts";

const sampleIntervalMs = 20;

export interface TimedNode {
  readonly machine: Pick<SimMachine, "id" | "isUp" | "process" | "resumedMs">;
  readonly member: Member | undefined;
}

/** Samples the leaders' cluster time and the machines' clocks for the `TrueTime` checker of each shard. */
export class TimeObserver {
  readonly #world: SimWorld;
  readonly #nodes: readonly TimedNode[];
  /** The checker of each Raft group, by the ticket of the split that created it. */
  readonly #checkers: Map<number, TrueTime> = new Map();
  /** Since when each leader has been able to write, and its applied index at the last sample. */
  readonly #serving: WeakMap<Member, { readonly sinceMs: number; readonly index: number }> = new WeakMap();
  /** The last term in which each member has counted a downtime. */
  readonly #downtimeTerms: WeakMap<Member, number> = new WeakMap();
  #sampledMs = 0;

  constructor(world: SimWorld, nodes: readonly TimedNode[]) {
    this.#world = world;
    this.#nodes = nodes;
  }

  /** Must be called after each event. */
  look(): void {
    const { nowMs } = this.#world.scheduler;
    for (const { member } of this.#nodes)
      if (member !== undefined && member.countedDowntimeMs > 0) this.#reportDowntime(member, nowMs);
    if (nowMs < this.#sampledMs + sampleIntervalMs) return;
    this.#sampledMs = nowMs;
    for (const { machine, member } of this.#nodes) {
      if (member === undefined) continue;
      const isRunning = machine.isUp && !machine.process!.isPaused;
      const leads = member.leads && member.appliedTerm === member.consensus.term;
      if (isRunning && leads && member.unavailability === undefined) this.#sample(machine, member, nowMs);
      else this.#serving.delete(member);
    }
  }

  /** Reports a downtime at once, because the leader that counted it may fail before its next sample. */
  #reportDowntime(member: Member, trueMs: number): void {
    const { term } = member.consensus;
    if (this.#downtimeTerms.get(member) === term) return;
    this.#downtimeTerms.set(member, term);
    this.#checkerOf(member).countedDowntime(term, this.#clockErrors(trueMs));
  }

  #checkerOf(member: Member): TrueTime {
    return this.#checkers.getOrInsertComputed(member.store.shard.ownership.ticket, () => new TrueTime());
  }

  #sample(machine: TimedNode["machine"], member: Member, trueMs: number): void {
    const { consensus, deadlines, appliedIndex: index } = member;
    const { term, lastIndex, successor } = member.status;
    const before = this.#serving.get(member);
    const mayWrite = successor === undefined && consensus.roster.quorumSilentMs === 0;
    const sinceMs = mayWrite ? Math.max(before?.sinceMs ?? trueMs, machine.resumedMs) : trueMs;
    this.#serving.set(member, { sinceMs, index });
    this.#checkerOf(member).sampled({
      node: machine.id,
      term,
      trueMs,
      timeMs: Math.max(member.timeMs, deadlines.now),
      appliedMs: deadlines.now,
      wallAheadMs: deadlines.wallAheadMs,
      canLogDowntime: rulesAt(member.engineVersion).calendarDeadlines,
      deadlineMs: Math.min(deadlines.earliestDeadline, deadlines.waiters.earliest),
      hasTtls: deadlines.hasTtls,
      isSoleVoter: consensus.isAlone,
      servingMs: trueMs - sinceMs,
      isIdle: before?.index === lastIndex,
      clocks: this.#clockErrors(trueMs),
    });
  }

  #clockErrors(trueMs: number): ClockErrors {
    const all = this.#world.machines.map(({ time }) => time.errors());
    const rateMin = Math.min(...all.map((one) => one.rateMin));
    const rateMax = Math.max(...all.map((one) => one.rateMax));
    return {
      rateMin,
      rateMax,
      stoppedMs: all.reduce((sum, one) => sum + one.stoppedMs, 0),
      wallMinMs: Math.min(...all.map((one) => one.offsetMinMs)) + trueMs * rateMin,
      wallMaxMs: Math.max(...all.map((one) => one.offsetMaxMs)) + trueMs * rateMax,
    };
  }

  finish(): readonly Violation[] {
    return [...this.#checkers.values()].flatMap((checker) => checker.finish());
  }
}
