/** Something that an AbortSignal can end. */
export interface Abortable {
  abort(): void;
}

/** Everything that one signal ends. They share one listener, since Node.js warns of a leak from the eleventh listener on. */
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

  /** Does nothing if the member was not added. */
  remove(member: Abortable, signal: AbortSignal): void {
    const listener = this.#listeners.get(signal);
    if (listener?.members.delete(member) !== true || listener.members.size > 0) return;
    this.#listeners.delete(signal);
    signal.removeEventListener("abort", listener);
  }
}

/** The signals of all operations, leases and waits, of calls on acquired connections, and of callers that wait for a connection. */
export const aborts: Aborts = new Aborts();
