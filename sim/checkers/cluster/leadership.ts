import type { LogIndex, NodeId, Term } from "../../../src/raft/index.ts";
import { type Checker, type Violation, Violations } from "../checker.ts";
import { Lateness } from "./lateness.ts";

interface Office {
  readonly term: Term;
  /** When the leader last heard from each other member, or first saw it as a voter. */
  readonly lastContactMs: Map<NodeId, number>;
  /** Counts heartbeats sent without contact to a majority. */
  readonly lateness: Lateness;
  /** The highest commit index that the leader has announced. */
  commitIndex: LogIndex;
}

/** Less than the heartbeat interval. */
const apartMs = 20;

/**
 * Points 1, 5 and 21 of the checklist in sim/mutants/README.md. A leader advances its commit index only
 * to entries of its own term (paper 5.4.2). It steps down if it has not heard from a majority of voters in
 * time, before the others can elect a new leader. It also steps down once it is no longer a voter (thesis
 * 4.2.2). Times are on the process's own clock, without its pauses.
 */
export class Leadership implements Checker {
  readonly name = "leadership";
  readonly #violations: Violations = new Violations(this.name);
  readonly #mostMs: number;
  readonly #offices: WeakMap<object, Office> = new WeakMap();

  /** `mostMs` is how long a leader may go without a majority, on its own clock. */
  constructor(mostMs: number) {
    this.#mostMs = mostMs;
  }

  /** Records a response from a follower. */
  received(process: object, from: NodeId, term: Term, atMs: number): void {
    const office = this.#offices.get(process);
    if (office?.term === term) office.lastContactMs.set(from, atMs);
  }

  /** Checks a leader that sends a heartbeat. `marginMs` is what it currently adds to its timeouts. */
  leads(
    process: object,
    node: NodeId,
    term: Term,
    voters: readonly NodeId[],
    atMs: number,
    marginMs = 0,
  ): void {
    const office = this.#officeOf(process, term);
    const silent = this.#silent(office, node, voters, atMs, marginMs);
    if (voters.length - silent > voters.length / 2) office.lateness.end();
    else if (office.lateness.step(atMs))
      this.#violations.add(
        `${node} leads term ${term}, and has not heard ${silent} of ${voters.length} voters for ${this.#mostMs} ms.`,
      );
  }

  /**
   * Checks a commit index that a leader announces. `entryTerm` is the term of that entry, or undefined if it
   * is no longer known.
   */
  commits(process: object, node: NodeId, term: Term, index: LogIndex, entryTerm: Term | undefined): void {
    const office = this.#officeOf(process, term);
    // The commit index at the start of the term may belong to an earlier term.
    const isNews = office.commitIndex >= 0 && index > office.commitIndex;
    office.commitIndex = Math.max(office.commitIndex, index);
    if (isNews && entryTerm !== undefined && entryTerm !== term)
      this.#violations.add(
        `${node} leads term ${term}, and has committed entry ${index} of term ${entryTerm}.`,
      );
  }

  /** Reports a leader that is not a voter in its committed configuration. */
  leadsWithoutVote(node: NodeId, term: Term): void {
    this.#violations.add(`${node} leads term ${term}, and has committed that it is not a voter.`);
  }

  #officeOf(process: object, term: Term): Office {
    let office = this.#offices.get(process);
    if (office?.term !== term) {
      office = { term, lastContactMs: new Map(), lateness: new Lateness(apartMs), commitIndex: -1 };
      this.#offices.set(process, office);
    }
    return office;
  }

  /** Counts the voters that the leader has not heard from for too long. */
  #silent(
    { lastContactMs }: Office,
    node: NodeId,
    voters: readonly NodeId[],
    atMs: number,
    marginMs: number,
  ): number {
    let silent = 0;
    for (const voter of voters) {
      if (voter === node) continue;
      const lastMs = lastContactMs.get(voter);
      if (lastMs === undefined) lastContactMs.set(voter, atMs);
      else if (atMs - lastMs > this.#mostMs + marginMs) silent++;
    }
    return silent;
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}
