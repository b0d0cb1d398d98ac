import type { Arguments } from "../../protocol/arguments.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import { FULL, type Origin, type Verdict } from "../contract.ts";

/** Offers a command to the log, for an origin that gets the reply. */
export type Offer = (args: Arguments, db: number, origin: Origin) => Verdict;

/** A write that this node offers by itself, by default again and again until it is applied. */
export class OwnWrite implements Origin {
  readonly out: ReplyWriter = new ReplyWriter();
  readonly isGone = false;
  isWaiting = false;
  readonly #offer: Offer;
  readonly #args: Arguments;
  readonly #db: number;
  readonly #done: (reply: string) => void;
  readonly #isRepeated: boolean;

  /**
   * `done` is called with the reply when the write is applied, or may have been. Without `isRepeated` it also gets the refusal of a
   * cluster that has no majority.
   */
  constructor(
    offer: Offer,
    args: Arguments,
    db: number,
    done: (reply: string) => void,
    isRepeated: boolean = true,
  ) {
    this.#isRepeated = isRepeated;
    this.#offer = offer;
    this.#args = args;
    this.#db = db;
    this.#done = done;
  }

  /** Offers the write, unless it is under way. To be called again with each tick until it is done. */
  goOn(): void {
    if (this.isWaiting) return;
    this.isWaiting = true;
    if (this.#offer(this.#args, this.#db, this) === FULL) this.isWaiting = false;
  }

  answered(): void {
    this.isWaiting = false;
    const reply = this.out.buffer.toString("latin1", 0, this.out.length);
    this.out.truncate(0);
    if (!this.#isRepeated || !/^-(?:CLUSTERDOWN|NOREPLICAS) /.test(reply)) this.#done(reply);
  }

  drain(): void {
    this.goOn();
  }

  perform(): void {}

  progressed(): void {}
}
