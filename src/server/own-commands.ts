import { encodeArguments } from "../engine/executor/transaction.ts";
import type { Arguments } from "../protocol/arguments.ts";
import type { Command } from "../protocol/commands/row.ts";
import { ReplyWriter } from "../protocol/reply-writer.ts";
import { DONE, LATER, type Origin, type Replica } from "../replica/contract.ts";

/**
 * Commands that the node itself writes to the log, as a client would: histories to begin or to shorten. Replies
 * that come later are not read. If the replica is too busy to take a command, the caller tries again with its next tick.
 */
export class OwnCommands implements Origin {
  readonly out: ReplyWriter = new ReplyWriter();
  readonly isGone = false;
  readonly #replica: Replica;
  /** Commands that are offered and not answered yet. */
  #pending = 0;

  constructor(replica: Replica) {
    this.#replica = replica;
  }

  get isWaiting(): boolean {
    return this.#pending > 0;
  }

  /** Returns the error if the command is refused at once; "": it is not. */
  offer(command: Command, db: number, words: readonly Buffer[]): string {
    const name = command.fullName.split("|").map((word) => Buffer.from(word));
    this.out.truncate(0);
    const verdict = this.#replica.submit({
      command,
      args: encodeArguments([...name, ...words]),
      db,
      origin: this,
      readMode: "linearizable",
      readQuorum: 0,
      readLagMs: 0,
      writeQuorum: 0,
    });
    if (verdict === LATER) this.#pending++;
    const reply = this.out.buffer.toString("latin1", 0, this.out.length);
    return verdict === DONE && reply.startsWith("-") ? reply.slice(1).trimEnd() : "";
  }

  answered(): void {
    this.#pending--;
    this.out.truncate(0);
  }

  perform(_command: Command, _args: Arguments): void {}

  progressed(): void {}

  drain(): void {}
}
