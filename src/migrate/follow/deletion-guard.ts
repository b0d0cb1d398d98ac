import { formatKeyCount } from "../report.ts";
import type { FollowControl } from "./contract.ts";

/**
 * Decides when the keys that only the destination has are deleted. If those are most of its keys, the addresses
 * may have been swapped, or the source flushed by accident.
 */
export class DeletionGuard {
  /** The number of keys whose deletion is deferred. */
  deferredKeys = 0;
  readonly #control: FollowControl;

  constructor(control: FollowControl) {
    this.#control = control;
  }

  /** Call this when a full pass has found that the source lacks `count` of the destination's `total` keys. */
  review(count: number, total: number): void {
    // A deferred deletion stays deferred, although the copied keys reduce its share.
    if (this.deferredKeys > 0 || count > total / 2) this.deferredKeys = count;
    if (this.deferredKeys > 0)
      this.#control.requestConfirmation(
        `warning: the finish will delete ${count} of the destination's ${formatKeyCount(total)}, which the source lacks; if that is a mistake, abort the import`,
        count,
      );
  }

  /** Ends the deferral if the operator has agreed. Returns whether keys may be deleted now. */
  release(): boolean {
    if (this.deferredKeys > 0 && (this.#control.isFinishRequested || this.#control.isDeletionConfirmed))
      this.deferredKeys = 0;
    return this.deferredKeys === 0;
  }
}
