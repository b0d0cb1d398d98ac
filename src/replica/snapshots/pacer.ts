import { limits } from "../../base/limits.ts";
import type { Clock } from "../../platform/clock.ts";
import type { LogIndex } from "../../raft/types.ts";
import type { ApplyPacer } from "../apply/apply-loop.ts";
import type { ReplayCost } from "../apply/replay-cost.ts";
import type { Member } from "../member.ts";

/**
 * Keeps slow commands from starving the snapshot that bounds their replay. A snapshot needs many event loop
 * iterations, and each could include a script of several seconds. While such a snapshot is written or received,
 * a slow command is therefore followed by an equally long wait. Ordinary commands never cause one.
 */
export class SnapshotPacer implements ApplyPacer {
  /** The state of this member's own snapshot. A "pending" one begins when the current entry is applied. */
  snapshot: "none" | "pending" | "writing" = "none";
  readonly #cost: ReplayCost;
  readonly #clock: Clock;
  readonly #owner: { readonly member: Member };
  /** Whether this event loop iteration has had a slow command. Each further message would otherwise start another. */
  #isYielding = false;
  /** The current wait, in monotonic ms. */
  #wait: { readonly fromMs: number; readonly toMs: number } | undefined;

  constructor(cost: ReplayCost, clock: Clock, owner: { readonly member: Member }) {
    this.#cost = cost;
    this.#clock = clock;
    this.#owner = owner;
  }

  get isWaitLong(): boolean {
    return this.#wait !== undefined;
  }

  /** Whether the snapshot must be written at full speed. */
  get isUrgent(): boolean {
    return this.isWaitLong || this.#cost.isOverLimit;
  }

  applied(index: LogIndex, ms: number): void {
    this.#cost.add(index, ms);
    if (ms < 2 * limits.applyMsPerTurn) return;
    this.#isYielding = true;
    this.#clock.nextTurn(() => {
      this.#isYielding = false;
    });
    if (!this.#isSnapshotRunning) return;
    const fromMs = this.#clock.monotonicMs();
    this.#wait = { fromMs, toMs: fromMs + ms };
  }

  mustWait(): boolean {
    if (this.#isYielding) return true;
    if (this.#wait !== undefined) {
      const nowMs = this.#clock.monotonicMs();
      if (nowMs < this.#wait.toMs && this.#isSnapshotRunning) {
        this.#owner.member.consensus.pauses.waited(nowMs - this.#wait.fromMs);
        return true;
      }
      this.#wait = undefined;
    }
    return this.snapshot === "pending" && this.#owner.member.isBetweenEntries;
  }

  get #isSnapshotRunning(): boolean {
    const isWriting = this.snapshot === "writing" && this.#cost.isSnapshotDue;
    return isWriting || this.#owner.member.consensus.isReceivingSnapshot;
  }
}
