/** The client on whose behalf a command may block. */
export interface Caller {
  /** The member to which the client is connected. */
  readonly member: string;
  /** The cluster time at which the command times out; 0 to use its own timeout. */
  readonly deadline: number;
  /** The session and sequence number of the command. Session 0 means that it has none. */
  readonly session: number;
  readonly sequence: number;
  /** See `Waiter.term`. */
  readonly term: number;
  /** A revision after which the member saw the client connected; undefined if it cannot see the connection. */
  readonly seen: number | undefined;
}

/** How a command has ended. A refusal says why this shard does not serve its slots. */
export type Outcome =
  | { readonly name: "replied" }
  | { readonly name: "blocked"; readonly id: number }
  | { readonly name: "refused"; readonly error: string };

const replied: Outcome = { name: "replied" };

/**
 * The execution of a command that may block. It passes the caller through wrappers such as SESSION ID to the
 * handler, and the outcome back to the replication layer:
 *
 *     begin ─► [addSession] ─► [block] ─► end ─► takeOutcome
 *     refuse ──────────────────────────────────► takeOutcome
 */
export class BlockingCall {
  #caller: Caller | undefined;
  #outcome: Outcome = replied;

  /** Undefined unless the running command may block. */
  get caller(): Caller | undefined {
    return this.#caller;
  }

  begin(caller: Caller): void {
    this.#caller = caller;
  }

  /** Records that the command has a sequence number in a session. */
  addSession(session: number, sequence: number): void {
    if (this.#caller !== undefined) this.#caller = { ...this.#caller, session, sequence };
  }

  /** Records that the command has become the waiter with this ID. */
  block(id: number): void {
    this.#outcome = { name: "blocked", id };
  }

  refuse(error: string): void {
    this.#outcome = { name: "refused", error };
  }

  end(): void {
    this.#caller = undefined;
  }

  /** Returns the outcome of the last command, once. Only a command that has `replied` has written a reply. */
  takeOutcome(): Outcome {
    const outcome = this.#outcome;
    this.#outcome = replied;
    return outcome;
  }
}
