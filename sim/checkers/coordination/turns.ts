import { type Checker, type Violation, Violations } from "../checker.ts";
import { type ChangeLog, type LoggedChange, ownerName } from "./change-log.ts";

/** A place in a queue of which the first one has its turn: the holder of a lock, or a leader. */
interface Place {
  /** Its key was created at this revision, so that places have an order, whatever tokens clients are told. */
  readonly created: number;
  isThere: boolean;
  /** What its client was told, once it had its turn. */
  token: number | undefined;
}

/**
 * Two clients never act with the same token, or a later one with a lower token; and something outside that refuses lower tokens than
 * it has seen takes nothing from an earlier client once a later one has written.
 */
export class TurnChecker implements Checker {
  readonly name = "turns";
  readonly #prefix: string;
  readonly #log: ChangeLog;
  readonly #violations: Violations = new Violations(this.name);
  /** By what their clients have announced, in the order in which the keys were created. */
  readonly #places: Map<string, Place> = new Map();
  /** The latest place from which something was taken. */
  #written = 0;
  /** The highest token outside. */
  #highest = 0;

  /** `prefix` is that of the queue's keys. */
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

  /** A client is told that it has its turn. */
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

  /** Something arrives outside that a client does in its turn: it is taken, unless a higher token was seen. */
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
