/**
 * Shows other threads whether this thread is executing a command, and which one. The liveness thread reads it
 * to tell a busy member from a hung one.
 *
 * Decoding, replicating and applying a command all count as executing it, because each can take seconds.
 */
class Activity {
  /** Holds a number that changes whenever a command begins, or 0 outside commands. */
  readonly current: Int32Array = new Int32Array(new SharedArrayBuffer(4));
  #depth = 0;
  #count = 0;

  /** Marks the start of a command. Calls may be nested, and each needs a call of `end` in a `finally` block. */
  begin(): void {
    this.#depth++;
    this.#count = (this.#count & 0xfffffff) + 1;
    // `Atomics.store` would cost more than some commands, and a reader may see the value slightly late.
    this.current[0] = this.#count;
  }

  end(): void {
    if (--this.#depth === 0) this.current[0] = 0;
  }

  /** Calls `execute` as a command, and returns its result. */
  during<T>(execute: () => T): T {
    this.begin();
    try {
      return execute();
    } finally {
      this.end();
    }
  }
}

/** The activity of this thread. Nodes in one process share it, since a command of one blocks all of them. */
export const activity: Activity = new Activity();
