/**
 * What the log entry that is being applied proves about blocked clients. A member logs a disconnect before any
 * later write that it proposes or appends, so such a write shows that its other clients were still connected.
 * All fields are derived from the entry, so none is part of a snapshot.
 */
export class Presence {
  /**
   * The entry's term. It is 0 before `introducedIn.confirmedDelivery`, where waiters have
   * term 0 too and are therefore served at once.
   */
  term = 0;
  /** The session of the member that proposed the entry; 0 if it has none. */
  proposer = 0;
  /** The revision before the entry's first command, or that of its last undo. */
  revision: number = Number.POSITIVE_INFINITY;
  /** Whether the ready keys may hold elements that earlier entries have added. */
  hasOlderData = false;
  /** The waiter that the running command has created. Its member cannot receive its reply yet. */
  arriving = 0;
  /** Whether an interrupted batch may have changed the order of this entry and others, so that it proves nothing. */
  isReordered = false;

  /** Called before an entry advances the time. */
  begin(term: number): void {
    this.term = term;
    this.proposer = 0;
    this.served();
  }

  /** Whether a waiter's client is known to have been connected after the elements of the ready keys were added. */
  proves({ id, term, proposer }: { id: number; term: number; proposer: number }): boolean {
    if (id === this.arriving || this.isReordered) return false;
    return term === this.term || (proposer > 0 && proposer === this.proposer && !this.hasOlderData);
  }

  /** Whether a command that the leader of `term` has accepted is applied where that leader first logged it. */
  isInOrder(term: number): boolean {
    return term === this.term && !this.isReordered;
  }

  /** Records that an undo has restored elements of an earlier entry. `isAwaited` means that their key is ready. */
  restored(revision: number, isAwaited: boolean): void {
    this.revision = Math.max(this.revision, revision);
    this.hasOlderData ||= isAwaited;
  }

  /** Called when all ready keys have been served. */
  served(): void {
    this.hasOlderData = false;
    this.arriving = 0;
  }
}
