import { formatKeyCount } from "../report.ts";
import type { FollowControl } from "./contract.ts";
import { KeyNames } from "./key-names.ts";

/**
 * If the source lacks more than this share of the destination's keys at the start, the addresses may be swapped.
 * It is far below a half, because the keys that an aborted import has copied reduce the share.
 */
const suspiciousShare = 0.1;

/**
 * Decides when the destination's own keys are deleted or overwritten. The addresses may have been swapped, or the
 * source flushed by accident.
 */
export class DeletionGuard {
  /** The number of keys whose deletion is deferred. */
  deferredKeys = 0;
  /** Whether the values that the destination had before the import must not be overwritten yet. */
  keepsValues = true;
  /** The keys whose update was skipped for that reason. Incomplete if over its limit. */
  kept: KeyNames<true> = new KeyNames();
  /** Whether a full pass has ended. After that, a new difference is a change of the source. */
  hasComparedAll = false;
  readonly #control: FollowControl;
  #isFirstReview = true;

  constructor(control: FollowControl) {
    this.#control = control;
  }

  /** Call this when a full pass has found that `source` lacks `count` of the `total` keys of `destination`. */
  review(count: number, total: number, source: string, destination: string): void {
    // A deferred deletion stays deferred, although the copied keys reduce its share.
    if (this.#isFirstReview || this.deferredKeys > 0 || count > total / 2) this.deferredKeys = count;
    if (this.#isFirstReview) this.keepsValues = count > total * suspiciousShare;
    this.#isFirstReview = false;
    if (this.deferredKeys === 0) return;
    const deletion = `the finish will delete ${count} of the destination's ${formatKeyCount(total)} at ${destination}, which the source ${source} lacks`;
    this.#control.requestConfirmation(
      this.keepsValues
        ? `warning: ${deletion}, and overwrite the keys that both have; the addresses may be swapped: if so, abort the import`
        : `warning: ${deletion}; if that is a mistake, abort the import`,
      count,
    );
  }

  /** Ends the deferral if the operator has agreed. Returns whether keys may be deleted now. */
  release(): boolean {
    if (this.deferredKeys > 0 && (this.#control.isFinishRequested || this.#control.isDeletionConfirmed))
      this.deferredKeys = 0;
    this.keepsValues &&= this.deferredKeys > 0;
    return this.deferredKeys === 0;
  }
}
