import type { NodeId, Term } from "../../../src/raft/index.ts";
import { type Checker, type Violation, Violations } from "../checker.ts";
import { Lateness } from "./lateness.ts";

/** Whether a leader is waiting for a member to install a snapshot. */
export interface Waiting {
  readonly node: NodeId;
  readonly term: Term;
  readonly to: NodeId;
  readonly isWaiting: boolean;
  /** The time on the clock of the leader's timers, which stops while its machine is suspended. */
  readonly atMs: number;
}

interface Wait {
  readonly term: Term;
  /** When the last chunk was sent, or when the wait began. */
  sentMs: number;
  readonly lateness: Lateness;
}

/**
 * Point 10 of the checklist in sim/mutants/README.md: a leader that waits for a member to install a
 * snapshot keeps sending it. Every transfer ends, successfully or not, and the member is then probed again
 * (dgraph#2707).
 */
export class SnapshotWaits implements Checker {
  readonly name = "snapshot-waits";
  readonly #violations: Violations = new Violations(this.name);
  readonly #mostMs: number;
  readonly #waits: WeakMap<object, Map<NodeId, Wait>> = new WeakMap();

  /** `mostMs` is how long a leader may wait without sending anything, on the clock of its timers. */
  constructor(mostMs: number) {
    this.#mostMs = mostMs;
  }

  /** Records that a snapshot chunk was sent. */
  sent(process: object, to: NodeId, atMs: number): void {
    const wait = this.#waits.get(process)?.get(to);
    if (wait === undefined) return;
    wait.sentMs = atMs;
    wait.lateness.end();
  }

  /** Checks a leader's state towards one member after a step. */
  led(process: object, { node, term, to, isWaiting, atMs }: Waiting): void {
    let waits = this.#waits.get(process);
    if (!isWaiting) {
      waits?.delete(to);
      return;
    }
    if (waits === undefined) {
      waits = new Map();
      this.#waits.set(process, waits);
    }
    const wait = waits.get(to);
    if (wait?.term !== term) waits.set(to, { term, sentMs: atMs, lateness: new Lateness(100) });
    else if (atMs - wait.sentMs > this.#mostMs && wait.lateness.step(atMs))
      this.#violations.add(
        `${node}, which leads term ${term}, waits until ${to} has a snapshot, and has sent nothing of it for ${this.#mostMs} ms.`,
      );
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}
