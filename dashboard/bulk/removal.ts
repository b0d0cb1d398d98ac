import type { Value } from "../../src/http/api.ts";
import { type Argument, callAll, Failure, failureOf, isError, isForbidden } from "../cluster/ask.ts";
import { cluster } from "../cluster/cluster.ts";
import type { Bytes } from "../parts/bytes.ts";
import { Job } from "./job.ts";

/** The names of the keys or entries that one command removes. */
export type Group = readonly Bytes[];

interface Command {
  readonly group: Group;
  /** Whether it has been sent, and may have been executed in some shards or in all. */
  readonly isInDoubt: boolean;
}

/**
 * A job that removes keys or entries with commands that reply with the number removed. Repeating such a command is
 * harmless, so one whose reply was lost is sent again. No item is in more than one count.
 */
export abstract class Removal extends Job {
  /** Items that a reply has confirmed as removed. */
  done = 0;
  /** Items that no longer existed. */
  missing = 0;
  /** Items that no longer existed when their command was repeated. The first attempt has probably removed them. */
  presumed = 0;
  /** The commands of the current request, or those that have to be repeated. */
  #commands: readonly Command[] = [];

  /** Items whose command has failed or has not been answered, but may have been executed. */
  get unconfirmed(): number {
    return this.#commands.reduce((sum, { group, isInDoubt }) => sum + (isInDoubt ? group.length : 0), 0);
  }

  /** Returns the groups of the next request, possibly none, or undefined at the end. */
  protected abstract nextGroups(): Promise<readonly Group[] | undefined>;

  protected abstract commandOf(group: Group): Argument[];

  /** Handles a reply that is not a number. Returns the groups to send instead, or undefined if the reply is a failure. */
  protected abstract onRefusal(group: Group, reply: Value): readonly Group[] | undefined;

  protected async *steps(): AsyncGenerator<void, void> {
    for (; ; yield) {
      if (this.#commands.length > 0) await this.send();
      else {
        const groups = await this.nextGroups();
        if (groups === undefined) return;
        this.#commands = groups.map((group) => ({ group, isInDoubt: false }));
      }
    }
  }

  /** Sends the current commands, and keeps those that have failed. */
  protected async send(): Promise<void> {
    const commands = this.#commands;
    const words = commands.map(({ group }) => this.commandOf(group));
    this.#commands = commands.map(({ group }) => ({ group, isInDoubt: true }));
    const replies = await callAll(cluster.base, this.db, words).catch((error: unknown) => {
      if (error instanceof Failure && !error.isInDoubt) this.#commands = commands;
      throw error;
    });
    let failure: Failure | undefined;
    this.#commands = commands.flatMap(({ group, isInDoubt }, i) => {
      const reply = replies[i]!;
      if (typeof reply === "number") {
        this.done += reply;
        this[isInDoubt ? "presumed" : "missing"] += group.length - reply;
        return [];
      }
      const others = this.onRefusal(group, reply);
      if (others !== undefined || !isError(reply))
        return others?.map((other) => ({ group: other, isInDoubt })) ?? [];
      failure ??= failureOf(reply);
      return { group, isInDoubt: isInDoubt || !isForbidden(reply) };
    });
    if (failure !== undefined) throw failure;
  }
}
