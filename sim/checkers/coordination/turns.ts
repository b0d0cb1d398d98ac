import { type Checker, type Violation, Violations } from "../checker.ts";
import { type ChangeLog, type LoggedChange, ownerName } from "./change-log.ts";

/** An entry in a lock or election queue. The first entry is the lock holder or the leader. */
interface Place {
  /**
   * The revision that created the entry's key. It orders entries independently of the tokens that clients
   * receive.
   */
  readonly created: number;
  isThere: boolean;
  /** The fencing token that the client received when it reached the head of the queue. */
  token: number | undefined;
}

/**
 * Checks fencing. No two clients get the same token, and a later client never gets a lower one. An external
 * resource that rejects tokens below the highest that it has seen accepts nothing from an earlier client once
 * a later one has written.
 */
export class TurnChecker implements Checker {
  readonly name = "turns";
  readonly #prefix: string;
  readonly #log: ChangeLog;
  readonly #violations: Violations = new Violations(this.name);
  /** The queue entries by owner name, in the order in which their keys were created. */
  readonly #places: Map<string, Place> = new Map();
  /** The creation revision of the latest entry whose write the external resource accepted. */
  #written = 0;
  /** The highest token that the external resource has seen. */
  #highest = 0;

  /** `prefix` is the prefix of the queue's keys. */
  constructor(log: ChangeLog, prefix: string) {
    this.#log = log;
    this.#prefix = prefix;
  }

  changed({ key, state, previous, revision }: LoggedChange): void {
    if (!key.startsWith(this.#prefix)) return;
    if (previous !== undefined) this.#places.get(ownerName(key, previous.value))!.isThere = false;
    if (state === undefined) return;
    this.#places.set(ownerName(key, state.value), { created: revision, isThere: true, token: undefined });
  }

  /** Records that a client was told that it holds the lock or the leadership. */
  begins(who: string, token: number): void {
    const place = this.#places.get(who);
    if (place === undefined) {
      this.#violations.add(`${who} has its turn, and never stood in the queue.`);
      return;
    }
    place.token = token;
    for (const [other, { created, isThere, token: its }] of this.#places) {
      const isBefore = created < place.created;
      if (isBefore && isThere) this.#violations.add(`${who} has its turn, and ${other} is in front of it.`);
      if (its === undefined || other === who) continue;
      if (its === token) this.#violations.add(`${who} and ${other} have the same token, ${token}.`);
      else if (its < token !== isBefore)
        this.#violations.add(
          `${who} has token ${token} and ${other} ${its}, but came ${isBefore ? "later" : "earlier"}.`,
        );
    }
  }

  /**
   * Records a client's write to the external resource, which accepts it unless it has seen a higher token.
   */
  writes(who: string, token: number): void {
    const { created } = this.#places.get(who)!;
    const isTaken = token >= this.#highest;
    if (isTaken) this.#highest = token;
    if (isTaken && created < this.#written)
      this.#violations.add(`What ${who} wrote was taken after that of somebody who came later.`);
    if (!isTaken && created >= this.#written)
      this.#violations.add(`What ${who} wrote was refused, and nobody came later.`);
    if (isTaken) this.#written = Math.max(this.#written, created);
  }

  finish(): readonly Violation[] {
    const left = [...this.#log.present.keys()].filter((key) => key.startsWith(this.#prefix));
    if (left.length > 0) this.#violations.add(`${left} are left, and nobody waits for a turn any more.`);
    return this.#violations.all;
  }
}
