import type { Engine } from "../../engine/engine.ts";
import { forEachWithin } from "../../engine/executor/within.ts";
import { type LiveCounts, topicKinds } from "../../engine/state/scripts/subscriber-counts.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import { commandOf } from "../../protocol/commands/table.ts";
import { Call, encodeCall } from "../caller.ts";
import type { Request } from "../contract.ts";
import type { WriteQueue } from "./write-queue.ts";

interface SubscriberUpdatesParts {
  readonly engine: Engine;
  readonly clock: Clock;
  readonly queue: WriteQueue;
}

/**
 * Logs the changed Pub/Sub subscriber counts before a script, so that all members give it the same ones, whichever
 * channel names it computes. If they need several updates, only scripts that mention Pub/Sub wait for all of them.
 */
export class SubscriberUpdates {
  readonly #parts: SubscriberUpdatesParts;
  /** Whether this event loop iteration has done its share of a large backlog. */
  #isYielding = false;

  constructor(parts: SubscriberUpdatesParts) {
    this.#parts = parts;
  }

  /** Must be called before a write that may run a script is queued. Returns false if it must wait for `drain`. */
  precede({ command, args }: Request, quorum: number): boolean {
    const { engine, queue } = this.#parts;
    const { live } = engine.subscribers;
    if (live === undefined || live.isReplicated || !engine.rules.subscribersInScripts) return true;
    if (!queue.accepts(quorum)) return false;
    let isReady = true;
    forEachWithin(command, args, ({ script, scriptAt }, inner) => {
      if (script === undefined && scriptAt === undefined) return;
      // In a store without free pages, scripts must still be able to delete keys.
      if (!this.#isYielding && !this.#update(live, quorum)) return;
      isReady &&= live.isReplicated || !this.#mentionsPubSub(inner, scriptAt ?? 0);
    });
    return isReady;
  }

  /** Queues the next update. Returns false if the store has no memory for it. */
  #update(live: LiveCounts, quorum: number): boolean {
    const { engine, clock, queue } = this.#parts;
    const update = live.takeUpdate();
    if (update.length > 0) {
      const fields = update.flatMap(([kind, name, count]) => [topicKinds.indexOf(kind), name, count]);
      const args = encodeCall(["KVORUM", "SUBSCRIBERS", ...fields]);
      if (!engine.executor.hasRoomFor(commandOf(args), args)) {
        live.settle(update);
        return false;
      }
      const target = { submit: ({ origin }: Request) => queue.addUrgent(args, 0, origin, quorum) };
      new Call(target, args, {}, () => live.settle(update)).submit();
    }
    this.#isYielding = !live.isReplicated;
    if (this.#isYielding)
      clock.nextTurn(() => {
        this.#isYielding = false;
        queue.drain();
      });
    return true;
  }

  /** Whether the script call at argument `at` names a Pub/Sub command in its code or arguments, or its code is unknown. */
  #mentionsPubSub(args: Arguments, at: number): boolean {
    const { scripts, functions } = this.#parts.engine;
    if (pubsubNames.test(args.bytes.toString("latin1", args.from, args.to))) return true;
    const { script } = commandOf(args, at);
    if (script === "text") return false;
    const name = args.text(at + 1).toLowerCase();
    const library = script === "function" ? functions.find(name)?.library : undefined;
    const code = library === undefined ? scripts.textOf(name) : functions.codeOf(library);
    return code === undefined || pubsubNames.test(code);
  }
}

const pubsubNames = /publish|pubsub/i;
