import { encodeArguments } from "../engine/executor/transaction.ts";
import type { Arguments } from "../protocol/arguments.ts";
import type { Command } from "../protocol/commands/row.ts";
import { ReplyWriter } from "../protocol/reply-writer.ts";
import { DONE, FULL, type Origin, type Replica } from "../replica/contract.ts";

/** Carries out a command of the engine that the node itself sends, and gives the first line of its reply in RESP. */
export function carryOut(replica: Replica, command: Command, words: readonly Buffer[]): Promise<string> {
  return new Promise((resolve) => new OneCommand(replica, command, encodeArguments(words), resolve).offer());
}

class OneCommand implements Origin {
  readonly out: ReplyWriter = new ReplyWriter();
  readonly isGone = false;
  isWaiting = false;
  readonly #replica: Replica;
  readonly #command: Command;
  readonly #args: Arguments;
  readonly #resolve: (reply: string) => void;

  constructor(replica: Replica, command: Command, args: Arguments, resolve: (reply: string) => void) {
    this.#replica = replica;
    this.#command = command;
    this.#args = args;
    this.#resolve = resolve;
  }

  offer(): void {
    const verdict = this.#replica.submit({
      command: this.#command,
      args: this.#args,
      db: 0,
      origin: this,
      readMode: "linearizable",
      readQuorum: 0,
      readLagMs: 0,
      writeQuorum: 0,
    });
    this.isWaiting = verdict !== DONE && verdict !== FULL;
    if (verdict === DONE) this.answered();
  }

  answered(): void {
    this.isWaiting = false;
    this.#resolve(this.out.buffer.toString("latin1", 0, this.out.length).split("\r\n", 1)[0]!);
  }

  drain(): void {
    this.offer();
  }

  perform(): void {}

  progressed(): void {}
}
