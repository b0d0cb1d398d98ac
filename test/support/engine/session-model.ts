/** The expected state of one session. */
interface ModelSession {
  readonly ttlMs: number;
  deadline: number;
  low: number;
  readonly replies: Map<number, string>;
}

/** The current time and revision of the modelled store. */
export interface ModelStore {
  readonly now: number;
  readonly revision: number;
}

/** A reference model of sessions, without any limits. Replies are text in the format of `EngineClient`. */
export class SessionModel {
  readonly sessions: Map<number, ModelSession> = new Map();
  readonly #store: ModelStore;

  constructor(store: ModelStore) {
    this.#store = store;
  }

  /**
   * Returns the session at `index` (modulo their number) in order of opening, including expired sessions that
   * are not removed yet.
   */
  nth(index: number): { readonly id: number; readonly low: number } {
    const all = [...this.sessions];
    if (all.length === 0) return { id: 999_999_999, low: 1 };
    const [id, { low }] = all[index % all.length]!;
    return { id, low };
  }

  open(ttlMs: number): string {
    const id = this.#store.revision + 1;
    this.sessions.set(id, { ttlMs, deadline: this.#store.now + ttlMs, low: 1, replies: new Map() });
    return String(id);
  }

  close(id: number): string {
    const isThere = this.#find(id) !== undefined;
    if (isThere) this.sessions.delete(id);
    return isThere ? "1" : "0";
  }

  /** Models SESSION ID. Calls `execute` if the write is to be applied. */
  numbered(id: number, sequence: number, low: number, execute: () => string): string {
    if (low < 1 || sequence < low)
      return "-ERR the sequence of a write is not below the lowest outstanding one, which is 1 at least";
    const session = this.#find(id);
    if (session === undefined)
      return `-NOSESSION session ${id} is unknown or has expired: the write may have been applied before`;
    session.deadline = this.#store.now + session.ttlMs;
    session.low = Math.max(session.low, low);
    for (const old of session.replies.keys()) if (old < session.low) session.replies.delete(old);
    const kept = session.replies.get(sequence);
    if (kept !== undefined) return kept;
    if (sequence < session.low)
      return `-OUTDATED_SEQUENCE the session has done with what is below ${session.low}: write ${sequence} is not applied now, and may have been before`;
    const reply = execute();
    session.replies.set(sequence, reply);
    return reply;
  }

  /** Models `Sessions.admit`. */
  admit(id: number, sequence: number): string {
    const session = this.#find(id);
    if (session === undefined) return "unknown";
    session.deadline = this.#store.now + session.ttlMs;
    if (sequence !== session.low) return sequence < session.low ? "duplicate" : "gap";
    session.low++;
    session.replies.delete(sequence);
    return "apply";
  }

  /** Removes up to `most` expired sessions, earliest first. Returns how many. */
  expire(most: number): number {
    const dead = [...this.sessions].filter(([, { deadline }]) => deadline <= this.#store.now);
    dead.sort(([a, { deadline: x }], [b, { deadline: y }]) => x - y || a - b);
    const removed = dead.slice(0, most);
    for (const [id] of removed) this.sessions.delete(id);
    return removed.length;
  }

  #find(id: number): ModelSession | undefined {
    const session = this.sessions.get(id);
    return session === undefined || session.deadline <= this.#store.now ? undefined : session;
  }
}
