import { assert } from "../base/assert.ts";
import type { Trouble } from "./contract.ts";
import { corrupt, failedInstalling, loading } from "./trouble.ts";

/**
 *     loading ─► starting ─► serving ⇄ installing
 *        └──────────────────────▲
 *
 * A member that is loading, or installing a snapshot from the leader, has only a part of the state. A member that votes alone
 * is starting until it has applied all that was committed before.
 */
type Stage = "loading" | "starting" | "serving" | "installing";

/** What a member can answer. Three things decide, each by itself: its stage, a failure, and a shortage of disk space. */
export class Condition {
  /** The commands that are refused since the disk is full, or almost. */
  shortage: Trouble | undefined;
  /** The state is being replaced because it failed the state check. */
  isCorrupt = false;
  /** The code of the disk error that stopped all writing. */
  diskFailure: string | undefined;
  /** Whether the log and snapshots were discarded because they diverged from the leader's. */
  isDiscarded = false;
  #stage: Stage = "loading";
  /** Why this member takes no part in consensus any more. A failure is final. */
  #failure: Trouble | undefined;

  get trouble(): Trouble | undefined {
    const failure = this.#failure;
    if (this.#stage === "serving") return failure ?? this.shortage;
    // A member that failed while it installed a snapshot has half of a state. It can never answer from that.
    const isHalfForGood = this.#stage === "installing" && failure !== undefined && failure !== loading;
    if (isHalfForGood) return failedInstalling;
    return this.isCorrupt ? corrupt : loading;
  }

  get hasFailed(): boolean {
    return this.#failure !== undefined;
  }

  /** The engine has no state from which reads may be answered. */
  get isLoading(): boolean {
    return this.#stage !== "serving" || this.#failure === loading;
  }

  get isStarting(): boolean {
    return this.#stage === "starting";
  }

  /** The engine has a whole state. At the only voter it may be an old one, until the rest of the log is applied. */
  loaded(isAlone: boolean): void {
    assert(this.#stage === "loading", "a member starts once");
    this.#stage = isAlone && !this.hasFailed ? "starting" : "serving";
  }

  serves(): void {
    assert(this.#stage !== "loading", "a member serves only after recovery");
    this.isCorrupt = false;
    this.#stage = "serving";
  }

  installs(): void {
    this.#stage = "installing";
  }

  /** Consensus has stopped. Reads are still answered from what was applied until now. */
  fails(failure: Trouble): void {
    this.#failure = failure;
    if (this.#stage === "starting") this.#stage = "serving";
  }
}
