import type { Address } from "../base/address.ts";
import { encodeArguments } from "../engine/executor/transaction.ts";
import type { Timer } from "../platform/clock.ts";
import { commandNamed } from "../protocol/commands/table.ts";
import { ReplyWriter } from "../protocol/reply-writer.ts";
import { FULL, LATER, type Origin, type Request } from "../replica/contract.ts";
import { type MemberStanding, standingOf } from "../server/cluster/standing.ts";
import type { ServerContext } from "../server/context.ts";

/** A leader whose address for clients is known. */
export type Leader = MemberStanding & { readonly client: Address };

/**
 * Finds out who leads now. A member that was cut off may still know an old leader, so each answer rests on a read that a majority
 * has just confirmed. Several questions share one read.
 */
export class Leadership implements Origin {
  readonly out: ReplyWriter = new ReplyWriter();
  readonly isGone = false;
  readonly #server: ServerContext;
  readonly #request: Request;
  readonly #waiting = new Set<(leader: Leader | undefined) => void>();
  /** A read is offered, and not answered yet. */
  #isAsking = false;
  /** When the last read was answered, in monotonic ms. */
  #provenMs = Number.NEGATIVE_INFINITY;

  constructor(server: ServerContext) {
    this.#server = server;
    this.#request = {
      command: commandNamed("exists")!,
      args: anyRead,
      db: 0,
      origin: this,
      readMode: "linearizable",
      readQuorum: 0,
      readLagMs: 0,
      writeQuorum: 0,
    };
  }

  /** Resolves with the leader, or with undefined if none can be found in time. */
  find(): Promise<Leader | undefined> {
    const { clock } = this.#server;
    if (clock.monotonicMs() - this.#provenMs < freshMs && this.#known !== undefined)
      return Promise.resolve(this.#known);
    return new Promise((resolve) => {
      const timer: Timer = clock.after(patienceMs, () => settle(undefined));
      const settle = (leader: Leader | undefined): void => {
        timer.cancel();
        this.#waiting.delete(settle);
        resolve(leader);
      };
      this.#waiting.add(settle);
      if (!this.#isAsking) this.#ask();
    });
  }

  get isWaiting(): boolean {
    return this.#isAsking;
  }

  answered(): void {
    const isRead = this.out.buffer[0] === integerMark;
    this.out.truncate(0);
    this.#isAsking = false;
    if (isRead && this.#known !== undefined) {
      this.#provenMs = this.#server.clock.monotonicMs();
      for (const settle of [...this.#waiting]) settle(this.#known);
    } else if (this.#waiting.size > 0) this.#server.clock.after(againMs, () => this.#askAgain());
  }

  drain(): void {
    this.#askAgain();
  }

  perform(): void {}

  progressed(): void {}

  get #known(): Leader | undefined {
    const leader = standingOf(this.#server)?.leader;
    return leader?.client === undefined ? undefined : (leader as Leader);
  }

  #askAgain(): void {
    if (!this.#isAsking && this.#waiting.size > 0) this.#ask();
  }

  #ask(): void {
    const { replica, clock } = this.#server;
    if (replica.trouble?.everything !== undefined) {
      clock.after(againMs, () => this.#askAgain());
      return;
    }
    this.#isAsking = true;
    const verdict = replica.submit(this.#request);
    if (verdict === FULL) this.#isAsking = false;
    else if (verdict !== LATER) this.answered();
  }
}

const anyRead = encodeArguments([Buffer.from("EXISTS"), Buffer.alloc(0)]);
const integerMark = 58;
/** How long a leader is named without a new proof that it still leads. */
const freshMs = 50;
/** Longer than an election usually takes. */
const patienceMs = 800;
const againMs = 20;
