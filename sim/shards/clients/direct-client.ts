import type { Reply } from "../../../src/protocol/reply.ts";
import { Call } from "../../../src/replica/caller.ts";
import { commandOfAction } from "../../history/wire.ts";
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
    const args = commandOfAction(action, undefined, [], "key" in action ? action.key : "");
    const answer = new Promise<Reply | undefined>((resolve) => {
      this.process.after(replyMsMax, () => resolve(undefined));
      machine.process!.reach(() => new Call(running.replica, args, {}, resolve).submit());
    });
    // A node that is partitioned gets further commands meanwhile, which it answers when it has caught up.
    const recorded = this.record(action, { process: `${this.name}.${this.#calls++}`, node: id }, answer);
    await Promise.race([recorded, this.pause(patienceMs)]);
  }
}

/** The time after which the client continues with its next command. */
const patienceMs = 100;
