import type { EntryId, NodeId, Role, Term } from "../../../src/raft/index.ts";
import { type Checker, type Violation, Violations } from "../checker.ts";

/** The state of a process when it responds to a pre-vote. */
export interface VoterState {
  readonly node: NodeId;
  readonly role: Role;
  readonly term: Term;
  readonly leaderId: NodeId | undefined;
  /** The last entry of its log, or undefined if that is currently unknown. */
  readonly last: EntryId | undefined;
  /** Whether it knows the membership, which shows that it has not lost its log. */
  readonly knowsMembers: boolean;
  /** What it currently adds to its timeouts because of recent stalls. */
  readonly marginMs?: number;
}

/** The arrival of a heartbeat from a leader that was in contact with a majority. */
interface Confirmation {
  readonly leader: NodeId;
  readonly term: Term;
  readonly atMs: number;
  /** Whether it was renewed so late that it may have expired before. */
  readonly isUncertain?: boolean;
}

interface Question {
  readonly term: Term;
  readonly last: EntryId;
}

interface Memory {
  confirmation: Confirmation | undefined;
  /**
   * The sender of an unanswered request: `open` while the request is being processed, `overdue` afterwards.
   */
  open: NodeId | undefined;
  overdue: NodeId | undefined;
  /** The last pre-vote request from each member. */
  readonly asked: Map<NodeId, Question>;
}

/**
 * Points 3 to 5 of the checklist in sim/mutants/README.md. No node starts a term without pre-votes from
 * others. A node rejects a pre-vote while it is leader or has recently heard from a leader with a majority,
 * and otherwise decides by term and log alone. As a result, no node disrupts a healthy cluster and nothing
 * prevents an unhealthy one from electing. Every request gets a response.
 *
 * Times are in ms on the process's own clock, without its pauses. Decisions within two ticks of the timeout are not
 * checked.
 */
export class PreVotes implements Checker {
  readonly name = "pre-votes";
  readonly #violations: Violations = new Violations(this.name);
  readonly #stickyMs: number;
  readonly #tickMs: number;
  readonly #memories: WeakMap<object, Memory> = new WeakMap();
  /** The nodes that granted a pre-vote, by candidate and term. */
  readonly #granted: Map<string, Set<NodeId>> = new Map();

  /** `stickyMs` is the minimum election timeout, and `tickMs` the length of a tick. */
  constructor(stickyMs: number, tickMs: number) {
    this.#stickyMs = stickyMs;
    this.#tickMs = tickMs;
  }

  /** Records that a leader told the process that it has a majority. */
  confirmed(process: object, confirmation: Confirmation): void {
    this.#memoryOf(process).confirmation = confirmation;
  }

  /** Records that the process's leader is busy, which renews a confirmation that is still valid. */
  busy(process: object, atMs: number): void {
    const memory = this.#memoryOf(process);
    const { confirmation } = memory;
    if (confirmation === undefined) return;
    const lateMs = atMs - confirmation.atMs - this.#stickyMs;
    const isUncertain = confirmation.isUncertain === true || lateMs >= -2 * this.#tickMs;
    memory.confirmation = { ...confirmation, atMs, isUncertain };
  }

  /** Records that the process knows no leader, which invalidates earlier confirmations. */
  leaderGone(process: object): void {
    const memory = this.#memories.get(process);
    if (memory !== undefined) memory.confirmation = undefined;
  }

  /**
   * Records that the process requests pre-votes, so it has given up its leader. A late message in the same step
   * can restore that leader, but not a confirmation from before the timeout.
   */
  timedOut(process: object, atMs: number): void {
    const confirmedMs = this.#memoryOf(process).confirmation?.atMs ?? atMs;
    if (atMs - confirmedMs >= this.#stickyMs - 2 * this.#tickMs) this.leaderGone(process);
  }

  asked(process: object, from: NodeId, term: Term, last: EntryId): void {
    const memory = this.#memoryOf(process);
    memory.asked.set(from, { term, last });
    memory.open = from;
  }

  /** Records that the process has handled all messages that had arrived. */
  taken(process: object): void {
    const memory = this.#memories.get(process);
    if (memory?.open === undefined) return;
    memory.overdue = memory.open;
    memory.open = undefined;
  }

  /** Records that the process sent a message, which shows that it has not stopped. */
  spoke(process: object, node: NodeId): void {
    const memory = this.#memories.get(process);
    if (memory?.overdue === undefined) return;
    this.#violations.add(`${node} did not answer the pre-vote of ${memory.overdue}, but kept running.`);
    memory.overdue = undefined;
  }

  /** Checks a pre-vote response that is being sent. */
  answered(process: object, voterState: VoterState, to: NodeId, isGranted: boolean, atMs: number): void {
    const memory = this.#memoryOf(process);
    const question = memory.asked.get(to);
    if (question === undefined) return;
    if (memory.open === to) memory.open = undefined;
    const forTerm = question.term + 1;
    if (isGranted) this.#grantedBy(to, forTerm).add(voterState.node);
    const may = mayGrant(question, voterState);
    const isSticky = this.#isSticky(memory, voterState, atMs);
    const whom = `${to} in term ${forTerm}`;
    if (isGranted && isSticky === true)
      this.#says(voterState, `would vote for ${whom}, and has just heard its leader`);
    if (isGranted && may === false)
      this.#says(voterState, `would vote for ${whom}, whose term or log is out of date`);
    if (!isGranted && may === true && isSticky === false)
      this.#says(voterState, `would not vote for ${whom}, and has no leader with a majority`);
  }

  /** Checks a candidate that requests votes outside a leadership transfer. */
  campaigned(node: NodeId, term: Term, voters: readonly NodeId[]): void {
    const granted = this.#granted.get(nameOf(node, term));
    const others = voters.filter((voter) => voter !== node && granted?.has(voter) === true).length;
    // The request waits for the disk, and a voter may be added or removed in the meantime.
    const needed = Math.max(1, Math.floor(voters.length / 2) - 1);
    if (voters.length > 1 && others < needed)
      this.#violations.add(`${node} asks for votes in term ${term} with pre-votes of ${others} others.`);
  }

  /**
   * Whether the node must reject pre-votes because it has a live leader. Undefined if too close to the
   * timeout to decide.
   */
  #isSticky(
    { confirmation }: Memory,
    { role, term, leaderId, marginMs = 0 }: VoterState,
    atMs: number,
  ): boolean | undefined {
    if (role === "leader") return true;
    if (confirmation?.leader !== leaderId || confirmation?.term !== term) return false;
    const passedMs = atMs - confirmation.atMs - marginMs;
    if (confirmation.isUncertain || Math.abs(passedMs - this.#stickyMs) <= 2 * this.#tickMs) return undefined;
    return passedMs < this.#stickyMs;
  }

  #memoryOf(process: object): Memory {
    let memory = this.#memories.get(process);
    if (memory === undefined) {
      memory = { confirmation: undefined, open: undefined, overdue: undefined, asked: new Map() };
      this.#memories.set(process, memory);
    }
    return memory;
  }

  #grantedBy(candidate: NodeId, term: Term): Set<NodeId> {
    const name = nameOf(candidate, term);
    const granted = this.#granted.get(name) ?? new Set();
    this.#granted.set(name, granted);
    return granted;
  }

  #says({ node, role, term }: VoterState, what: string): void {
    this.#violations.add(`${node}, ${role} in term ${term}, ${what}.`);
  }

  finish(): readonly Violation[] {
    return this.#violations.all;
  }
}

function nameOf(candidate: NodeId, term: Term): string {
  return `${candidate} ${term}`;
}

/** Whether term and log alone allow granting the pre-vote. */
function mayGrant({ term, last }: Question, own: VoterState): boolean | undefined {
  if (term < own.term || !own.knowsMembers) return false;
  return own.last && covers(last, own.last);
}

function covers(last: EntryId, own: EntryId): boolean {
  return last.term > own.term || (last.term === own.term && last.index >= own.index);
}
