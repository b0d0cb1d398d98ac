/** The operator's side of `kvorum import --follow`. */
export interface FollowControl {
  /** Whether the operator has stopped the application's writes and asked the import to finish. */
  readonly isFinishRequested: boolean;
  /** Called several times per second, except during a full pass and the finish. */
  status(status: FollowStatus): void;
  notice(message: string): void;
  /** Announces a deferred deletion, and tells the operator how to confirm it. */
  requestConfirmation(message: string, keys: number): void;
  /** Whether the operator has confirmed the deletion that was announced last. */
  readonly isDeletionConfirmed: boolean;
}

export interface FollowStatus {
  /** The number of keys that have changed and are not copied yet. */
  readonly pendingKeys: number;
  /** The age of the oldest such change, excluding those of `largeKeys`. */
  readonly lagMs: number;
  /** An estimate of how long a finish would take now. */
  readonly finishMs: number;
  /** The number of keys that could not be copied. */
  readonly failedKeys: number;
  /** The number of keys that only the destination has, and whose deletion is deferred. */
  readonly deferredKeys: number;
  /** The number of keys that differ in the destination, and whose overwriting is deferred. */
  readonly keptKeys: number;
  /** The quoted names of large keys that keep changing, and whose next copy is postponed. */
  readonly largeKeys: readonly string[];
}

/** Changes may have been missed, so all keys must be compared again. */
export class ResyncError extends Error {
  override readonly name = "ResyncError";
}
