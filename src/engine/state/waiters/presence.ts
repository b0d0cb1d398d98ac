/**
 * What the log entry that is being applied proves about blocked clients. A member logs a disconnect before any
 * later write that it proposes or appends, so such a write shows that its other clients were still connected.
 * All fields are derived from the entry, so none is part of a snapshot.
 */
export class Presence {
  #term = 0;
  #proposer = 0;
  #revision = Number.POSITIVE_INFINITY;
  /** Whether the ready keys may hold elements that earlier entries have added. */
  #hasOlderData = false;
  /** The waiter that the running command has created. */
  #arriving = 0;
  #isReordered = false;

  /** The entry's term. It is 0 before `introducedIn.confirmedDelivery`, where waiters have term 0 too and are served at once. */
  get term(): number {
    return this.#term;
  }

  /** The session of the member that proposed the entry; 0 if it has none. */
  get proposer(): number {
    return this.#proposer;
  }

  /** The revision before the entry's first command, or that of its last undo. */
  get revision(): number {
    return this.#revision;
  }

  /**
   * Called before an entry advances the time. `isReordered` means that an interrupted batch may have changed the order
   * of this entry and others, so that it proves nothing.
   */
  beginEntry(term: number, isReordered: boolean = false): void {
    this.#term = term;
    this.#isReordered = isReordered;
    this.#proposer = 0;
    this.served();
  }

  /** Called before the entry's first command. */
  beginCommands(proposer: number, revision: number): void {
    this.#proposer = proposer;
    this.#revision = revision;
  }

  /** Records that the running command has blocked although its keys have data. */
  arrived(id: number): void {
    this.#arriving = id;
    this.#hasOlderData = true;
  }

  /** Whether the running command has created this waiter. Its member cannot receive its reply yet. */
  isArriving(id: number): boolean {
    return id === this.#arriving;
  }

  /** Records that a ready key may hold elements that earlier entries have added. */
  addOlderData(): void {
    this.#hasOlderData = true;
  }

  /** Whether a waiter's client is known to have been connected after the elements of the ready keys were added. */
  proves({ id, term, proposer }: { id: number; term: number; proposer: number }): boolean {
    if (id === this.#arriving || this.#isReordered) return false;
    return term === this.#term || (proposer > 0 && proposer === this.#proposer && !this.#hasOlderData);
  }

  /** Whether a command that the leader of `term` has accepted is applied where that leader first logged it. */
  isInOrder(term: number): boolean {
    return term === this.#term && !this.#isReordered;
  }

  /** Records that an undo has restored elements of an earlier entry. `isAwaited` means that their key is ready. */
  restored(revision: number, isAwaited: boolean): void {
    this.#revision = Math.max(this.#revision, revision);
    this.#hasOlderData ||= isAwaited;
  }

  /** Called when all ready keys have been served. */
  served(): void {
    this.#hasOlderData = false;
    this.#arriving = 0;
  }
}
