import type { Engine } from "../../engine/engine.ts";
import { forEachNested } from "../../engine/executor/nested-commands.ts";
import { type LiveCounts, topicKinds } from "../../engine/state/scripts/subscriber-counts.ts";
import type { Clock } from "../../platform/clock.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import { commandOf } from "../../protocol/commands/table.ts";
import type { ApplyProgress } from "../apply/progress.ts";
import { Call, encodeCall } from "../caller.ts";
import type { Request } from "../contract.ts";
import { noOrigin } from "../execute.ts";
import type { WriteQueue } from "./write-queue.ts";

export interface SubscriberUpdatesParts {
  readonly id: string;
  readonly progress: ApplyProgress;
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

  /** Must be called before a write that may run a script is queued. Returns false if it must be held. */
  precede({ command, args }: Request, quorum: number): boolean {
    const { engine, queue, id, progress } = this.#parts;
    const { members } = progress.placed.configuration;
    // Views are numbered by position, so that a new member takes over the rows of a removed one.
    if (members[engine.subscribers.ownNumber]?.id !== id)
      engine.subscribers.ownNumber = members.findIndex((member) => member.id === id) & 0xff;
    const { live } = engine.subscribers;
    if (live === undefined || live.isReplicated) return true;
    if (!queue.accepts(quorum)) return false;
    let isReady = true;
    forEachNested(command, args, ({ inner, innerAt }, words) => {
      if (inner.script === undefined) return;
      // In a store without free pages, scripts must still be able to delete keys.
      if (!this.#isYielding && !this.#update(live, quorum)) return;
      isReady &&= live.isReplicated || !this.#mentionsPubSub(words, innerAt);
    });
    return isReady;
  }

  /** Queues the next update. Returns false if the store has no memory for it. */
  #update(live: LiveCounts, quorum: number): boolean {
    const { engine, clock, queue } = this.#parts;
    const update = live.takeUpdate();
    if (update.length > 0) {
      const fields = update.flatMap(([kind, name, count]) => [topicKinds.indexOf(kind), name, count]);
      const args = encodeCall(["KVORUM", "SUBSCRIBERS", engine.subscribers.ownNumber, ...fields]);
      if (!engine.executor.hasRoomFor(commandOf(args), args)) {
        live.settle(update);
        return false;
      }
      const target = { submit: ({ origin }: Request) => queue.addWrite(args, 0, origin, quorum) };
      new Call(target, args, {}, () => live.settle(update)).submit();
    }
    this.#isYielding = !live.isReplicated;
    if (this.#isYielding)
      clock.nextTurn(() => {
        this.#isYielding = false;
        queue.held.release();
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

/** Must be called directly before a write that may run a script is queued. Makes its entry use this member's counts. */
export function selectCounts({ subscribers }: Engine, queue: WriteQueue, quorum: number): void {
  if (queue.open.selectsCounts || subscribers.live?.isEmpty !== false) return;
  const args = encodeCall(["KVORUM", "SUBSCRIBERS", subscribers.ownNumber]);
  queue.addWrite(args, 0, noOrigin, quorum, 0);
  queue.open.selectsCounts = true;
}

const pubsubNames = /publish|pubsub/i;
