/** An operation that an `AbortSignal` can abort. */
export interface Abortable {
  abort(): void;
}

/**
 * All operations that one signal aborts. They share one listener, because Node.js warns of a leak above ten
 * listeners.
 */
class SignalListener {
  readonly members = new Set<Abortable>();

  /** Called by the signal when it is aborted. */
  handleEvent(): void {
    for (const member of this.members) member.abort();
  }
}

class Aborts {
  readonly #listeners = new WeakMap<AbortSignal, SignalListener>();

  add(member: Abortable, signal: AbortSignal): void {
    let listener = this.#listeners.get(signal);
    if (listener === undefined) {
      listener = new SignalListener();
      this.#listeners.set(signal, listener);
      signal.addEventListener("abort", listener);
    }
    listener.members.add(member);
  }

  /** Stops `signal` from aborting `member`. Does nothing if it was not added. */
  remove(member: Abortable, signal: AbortSignal): void {
    const listener = this.#listeners.get(signal);
    if (listener?.members.delete(member) !== true || listener.members.size > 0) return;
    this.#listeners.delete(signal);
    signal.removeEventListener("abort", listener);
  }
}

/** The shared registry that connects abort signals to operations, leases, timers, calls and pool waiters. */
export const aborts: Aborts = new Aborts();
