import { type Reply, ReplyError } from "../../protocol/reply.ts";
import { Call, type CallArgument, encodeCall } from "../../replica/caller.ts";
import type { Replica } from "../../replica/contract.ts";

/** A value that this member wants in the replicated state. `Key` distinguishes several of one kind. */
export interface WantedSetting<Key> {
  /** Returns the command that stores the wanted value, or undefined if there is nothing to change. */
  command(key: Key): readonly CallArgument[] | undefined;
  /** Receives the reply to that command. It can run while a log entry is being applied. */
  onReply?(reply: Reply, key: Key): void;
}

/** Writes a value to the log until it is stored. The writes bypass admission control. */
export class SettingReconciler<Key = void> {
  /** The error of each key whose last write has failed. */
  readonly errors: Map<Key, string> = new Map();
  readonly #replica: Replica;
  readonly #wanted: WantedSetting<Key>;
  readonly #inFlight = new Set<Key>();

  constructor(replica: Replica, wanted: WantedSetting<Key>) {
    this.#replica = replica;
    this.#wanted = wanted;
  }

  /** Submits the write if one is needed and none is in flight. Call it periodically, which also retries a failure. */
  reconcile(key: Key): void {
    const command = this.#wanted.command(key);
    if (command === undefined || this.#inFlight.has(key)) return;
    this.#inFlight.add(key);
    new Call(this.#replica, encodeCall(command), {}, (reply) => {
      this.#inFlight.delete(key);
      if (reply instanceof ReplyError) this.errors.set(key, reply.message);
      else this.errors.delete(key);
      this.#wanted.onReply?.(reply, key);
    }).submit();
  }
}

/** Whether `id` is in the cluster's configuration. Without one, the node `ownId` is the only member. */
export function isMember({ status }: Replica, ownId: string, id: string = ownId): boolean {
  return status?.configuration.members.some((member) => member.id === id) ?? id === ownId;
}
