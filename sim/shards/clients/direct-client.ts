import { encodeArguments, encodeTransaction } from "../../../src/engine/executor/transaction.ts";
import type { Arguments } from "../../../src/protocol/arguments.ts";
import type { Reply } from "../../../src/protocol/reply.ts";
import { encodeRequest } from "../../../src/protocol/request-encoder.ts";
import { Call } from "../../../src/replica/caller.ts";
import type { Action } from "../../history/history.ts";
import { commandsOf } from "../../history/wire.ts";
import { Client, replyMsMax } from "./client.ts";

/**
 * Submits commands to the replica of any node, whatever their keys, as a connection with a wrong map of shards
 * would. Only the engine's check of the slots then protects the history.
 */
export class DirectClient extends Client {
  #calls = 0;

  protected async work(): Promise<void> {
    const { id, running, machine } = this.pickNode();
    if (running === undefined) return;
    const action = this.parts.workload.action(this.random);
    const args = argumentsOf(action);
    const answer = new Promise<Reply | undefined>((resolve) => {
      this.process.after(replyMsMax, () => resolve(undefined));
      machine.process!.reach(() => new Call(running.replica, args, {}, resolve).submit());
    });
    // A node that is partitioned gets further commands meanwhile, which it answers when it has caught up.
    const recorded = this.record(action, { process: `${this.name}.${this.#calls++}`, node: id }, answer);
    await Promise.race([recorded, this.pause(patienceMs)]);
  }
}

/** Encodes an action as a connection passes it to the replica. */
function argumentsOf(action: Action): Arguments {
  const commands = commandsOf(action);
  if (commands.length === 1) return encodeArguments(commands[0]!.map((word) => Buffer.from(word)));
  return encodeTransaction(
    [],
    commands.map((words) => ({ db: 0, bytes: encodeRequest(words) })),
  );
}

/** The time after which the client continues with its next command. */
const patienceMs = 100;
