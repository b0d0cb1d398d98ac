import type { Arguments } from "../../../protocol/arguments.ts";
import type { Command } from "../../../protocol/commands/definition.ts";
import type { Connection } from "../../../server/connection/connection.ts";
import { Job, type Part } from "./job.ts";

const noReply = Buffer.alloc(0);

/** PUBLISH or SPUBLISH after forwarded commands. This member executes it once they are answered. */
export class PublishJob extends Job {
  readonly #client: Connection;
  readonly #command: Command;
  readonly #args: Arguments;

  /** `args` must be a copy. */
  constructor(client: Connection, command: Command, args: Arguments) {
    super();
    this.#client = client;
    this.#command = command;
    this.#args = args;
    this.requestBytes = args.to - args.from;
    this.publishes = true;
    this.settle();
  }

  plan(): Part[] {
    return [];
  }

  /** The command writes its own reply. */
  protected result(): Buffer {
    return noReply;
  }

  override complete(reply: Buffer): Buffer {
    this.#client.out.ownReplyBytes = 0;
    this.#client.perform(this.#command, this.#args);
    return reply;
  }
}
