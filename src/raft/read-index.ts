import { reached } from "../base/reached.ts";
import type { LogIndex, NodeId, ReadToken } from "./types.ts";

/**
 * Identifies a member's ReadIndex request to the leader by its boot counter and a request number. The pair is
 * never reused, even after a restart.
 */
export interface ReadRequest {
  readonly boot: number;
  readonly request: number;
}

/**
 * The reads confirmed by one heartbeat round: the leader's own, plus at most one batched request per other
 * member.
 */
class RoundReads {
  readonly tokens: ReadToken[] = [];
  readonly requests: Map<NodeId, ReadRequest> = new Map();

  get isEmpty(): boolean {
    return this.tokens.length === 0 && this.requests.size === 0;
  }

  has(from: NodeId, { boot, request }: ReadRequest): boolean {
    const own = this.requests.get(from);
    return own?.boot === boot && own.request === request;
  }
}

/** Placeholder while no round is open. Nothing is added to it. */
const noReads: RoundReads = new RoundReads();

/**
 * Reads waiting for a majority to confirm that this member is still the leader (ReadIndex, Raft thesis 6.4).
 * A heartbeat round covers all waiting reads. Once a majority has acknowledged it, those reads may be served
 * at the read index from the start of the round. Reads that arrive in the meantime wait for the next round,
 * because earlier acknowledgments prove nothing for them.
 *
 *     add, ask ──► #waiting ──begin──► #inRound ──confirm──► can be served at #index
 *
 * Other members send one request at a time and retry it until it is answered, so only the latest from each is
 * kept.
 */
export class LeaderReads {
  #waiting: RoundReads = new RoundReads();
  #inRound: RoundReads = noReads;
  /** Number of rounds started in this term. */
  #round = 0;
  #index: LogIndex = 0;
  /** Requests that need no round, each with its read index, until that index is committed. */
  readonly confirmed: Map<NodeId, ReadRequest & { readonly index: LogIndex }> = new Map();

  /** Sequence number of the latest round; 0 if none has started. */
  get round(): number {
    return this.#round;
  }

  get isRoundOpen(): boolean {
    return !this.#inRound.isEmpty;
  }

  get isRoundDue(): boolean {
    return !this.#waiting.isEmpty && !this.isRoundOpen;
  }

  add(token: ReadToken): void {
    this.#waiting.tokens.push(token);
  }

  ask(from: NodeId, request: ReadRequest): void {
    if (!this.#inRound.has(from, request)) this.#waiting.requests.set(from, request);
    else reached("read-asked-again");
  }

  /** Adds a request that needs no round. A repeated request keeps its index, so that writes cannot starve it. */
  askConfirmed(from: NodeId, { boot, request }: ReadRequest, index: LogIndex): void {
    const known = this.confirmed.get(from);
    if (known?.boot !== boot || known.request !== request) this.confirmed.set(from, { boot, request, index });
  }

  begin(index: LogIndex): void {
    this.#round++;
    this.#index = index;
    this.#inRound = this.#waiting;
    this.#waiting = new RoundReads();
  }

  /**
   * Called when a majority has acknowledged `round`. Returns the confirmed reads and their read index, or
   * undefined if the open round is a later one or its index is not yet committed.
   */
  confirm(
    round: number,
    commitIndex: LogIndex,
  ): { readonly reads: RoundReads; readonly index: LogIndex } | undefined {
    if (!this.isRoundOpen || round < this.#round) return undefined;
    if (commitIndex < this.#index) return undefined;
    const reads = this.#inRound;
    this.#inRound = noReads;
    return { reads, index: this.#index };
  }

  /**
   * Returns the leader's own pending reads, which fail when it steps down. Other members ask the next leader.
   */
  abandoned(): ReadToken[] {
    return [...this.#inRound.tokens, ...this.#waiting.tokens];
  }
}

/**
 * Pending reads on a non-leader, which sends one ReadIndex request to the leader at a time. Requests are
 * numbered so that a late reply is not mistaken for that of another request.
 */
export class ForwardedReads {
  #waiting: ReadToken[] = [];
  #inFlight: ReadToken[] = [];
  /** Sequence number of the latest request. */
  #request = 0;

  add(token: ReadToken): void {
    this.#waiting.push(token);
  }

  /**
   * Starts one request for all waiting reads and returns its number. Returns undefined if no read is waiting
   * or a request is already in flight.
   */
  begin(): number | undefined {
    if (this.#inFlight.length > 0 || this.#waiting.length === 0) return undefined;
    this.#inFlight = this.#waiting;
    this.#waiting = [];
    return ++this.#request;
  }

  /** Sequence number of the request in flight; undefined if there is none. */
  get unanswered(): number | undefined {
    return this.#inFlight.length > 0 ? this.#request : undefined;
  }

  answered(request: number): readonly ReadToken[] {
    if (request !== this.#request) {
      reached("late-read-answer");
      return [];
    }
    const tokens = this.#inFlight;
    this.#inFlight = [];
    return tokens;
  }

  abandon(): readonly ReadToken[] {
    const tokens = [...this.#inFlight, ...this.#waiting];
    this.#inFlight = [];
    this.#waiting = [];
    return tokens;
  }
}
