import type { NodeId, Term } from "../../../src/raft/index.ts";
import { type Checker, type Violation, Violations } from "../checker.ts";

/** The arrival of a `busy` message from a process's leader. */
interface Report {
  readonly leader: NodeId;
  readonly term: Term;
  readonly atMs: number;
}

/**
 * Checks that a follower starts no election while its leader reports that it is busy, unless the leader's
 * process has ended. Times are on the process's own clock, without its pauses.
 */
export class Patience implements Checker {
  readonly name = "patience";
  readonly #violations: Violations = new Violations(this.name);
  readonly #timeoutMs: number;
  /** The last two reports. The timeout may have expired in the step in which the newer one arrived. */
  readonly #reports: WeakMap<object, readonly Report[]> = new WeakMap();

  /** `timeoutMs` is the shortest election timeout. */
  constructor(timeoutMs: number) {
    this.#timeoutMs = timeoutMs;
  }

  busy(process: object, report: Report): void {
    this.#reports.set(process, [...(this.#reports.get(process) ?? []).slice(-1), report]);
  }

  /** Records that a member has refused a connection, so that its earlier reports no longer count. */
  refused(process: object, by: NodeId): void {
    if (this.#reports.get(process)?.at(-1)?.leader === by) this.#reports.delete(process);
  }

  /** Checks a node that asks for pre-votes in `term`. */
  campaigns(process: object, node: NodeId, term: Term, atMs: number): void {
    const [earlier, later] = this.#reports.get(process) ?? [];
    if (later === undefined || earlier!.term !== term || atMs - earlier!.atMs >= this.#timeoutMs) return;
    this.#violations.add(
      `${node} campaigns in term ${term}, although ${later.leader} has just reported that it is busy.`,
    );
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}
