import type { PeerMessage } from "../../peers/message.ts";
import type { LogIndex } from "../../raft/types.ts";
import type { StateAlarm, StateCheckView } from "../contract.ts";
import { Repair, type RepairParts } from "./repair.ts";
import { StateCheck, type StateCheckParts } from "./state-check.ts";

/** The empty state check results that are reported during recovery. */
export const noChecks: StateCheckView = {
  alarm: "none",
  passed: 0,
  passedIndex: 0,
  passedWallMs: 0,
  failed: 0,
  costMs: 0,
  hashFailure: undefined,
  repairs: 0,
  repairedMs: Number.NEGATIVE_INFINITY,
};

/**
 * Connects the comparison of state hashes (`StateCheck`) to the repair of a corrupt state, and reports on
 * both.
 */
export class StateGuard {
  readonly check: StateCheck;
  readonly repair: Repair;

  constructor({
    engine,
    member,
    snapshotter,
    directory,
    clock,
    logger,
    intervalMs,
  }: RepairParts & Pick<StateCheckParts, "engine" | "intervalMs">) {
    const { nodeId: id } = directory.identity;
    const onCorrupt = (index: LogIndex): void => this.repair.begin(index);
    this.repair = new Repair({ member, snapshotter, directory, clock, logger });
    this.check = new StateCheck({ id, engine, member, clock, logger, intervalMs, onCorrupt });
  }

  get view(): StateCheckView {
    const { passed, passedIndex, passedWallMs, failed, costMs, hashFailure } = this.check;
    return {
      alarm: this.#alarm,
      passed,
      passedIndex,
      passedWallMs,
      failed,
      costMs,
      hashFailure,
      repairs: this.repair.count,
      repairedMs: this.repair.endedMs,
    };
  }

  get #alarm(): StateAlarm {
    if (this.repair.isNeeded) return "corrupt";
    return this.check.isDisputed ? "mismatch" : "none";
  }

  tick(): void {
    this.check.tick();
    this.repair.tick();
  }

  received(message: PeerMessage): void {
    if (message.type === "stateCheckRequest") this.check.requested(message);
    else if (message.type === "stateHashReport") this.check.reported(message);
    else if (message.type === "repairRequest" && this.check.isTrusted) this.repair.requested(message);
  }
}
