import type { PeerMessage } from "../../peers/message.ts";
import type { StateAlarm, StateCheckView } from "../contract.ts";
import { Repair, type RepairParts } from "./repair.ts";
import { StateCheck, type StateCheckParts } from "./state-check.ts";

/** Connects the state check of a member with its repair, and reports on both. */
export class StateGuard {
  readonly check: StateCheck;
  readonly repair: Repair;

  constructor(parts: RepairParts & Omit<StateCheckParts, "onCorrupt">) {
    this.repair = new Repair(parts);
    this.check = new StateCheck({ ...parts, onCorrupt: (index) => this.repair.begin(index) });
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
