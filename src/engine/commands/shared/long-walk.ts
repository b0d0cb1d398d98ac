import { limits } from "../../../base/limits.ts";
import { ReplyWriter } from "../../../protocol/reply-writer.ts";
import type { Execution } from "../../executor/execution.ts";
import type { Elements } from "../../structures/collections/elements.ts";
import { nameChanges } from "./access.ts";
import { KeptExecution } from "./long-work.ts";
import { givesUp, isLongRange, needsSlices } from "./pace.ts";

/** Work that pauses after about limits.elementsPerSlice elements, or as its Pace says. */
export type Paused<Result = void> = Generator<void, Result>;

/** A List, a MemberSet, a Hash or a SortedSet. */
interface Collection {
  readonly elements: Elements;
}

/** What a command does with one collection, of which it may pass or remove any number of elements. */
export interface Walk<Opened extends Collection> {
  /** How many elements the command passes at most. */
  readonly elements: number;
  /** The rank of the first of them, if it reads them in a row. Else they are taken to be as long as the average. */
  readonly from?: number;
  /** The event that listeners hear, where the command's own one does not fit. */
  readonly event?: string;
  /**
   * Does the work and writes the whole reply. Other commands run at each pause, so the steps use only the execution and the
   * collection that they are given, and keep nothing in objects that handlers share.
   */
  readonly steps: (x: Execution, collection: Opened) => Paused;
}

/**
 * Carries out a walk through the collection that a handler has opened: a short one at once, a long one in slices. A long read sees
 * the collection as it is now. A long write changes copies of the nodes, which take their place in the last slice.
 */
export function walk<Opened extends Collection>(x: Execution, opened: Opened, plan: Walk<Opened>): void {
  // KVORUM WAIT, which carries BLMPOP and BZMPOP, takes no slices.
  if (!x.maySlice || !isLong(opened.elements, plan) || x.state.waiters.caller !== undefined) {
    if (plan.event !== undefined) nameChanges(x, plan.event);
    walkAtOnce(x, plan.steps(x, opened));
    return;
  }
  const reply = new ReplyAside(x.out);
  const own = new KeptExecution(x, reply.out);
  // The handlers' own object opens other collections between two slices.
  const collection = new (opened.constructor as new () => Opened)();
  const { elements } = collection;
  const steps = plan.steps(own, collection);
  const { state, keyspace } = x;
  if (x.command.isWrite) {
    elements.openAside(own, opened.elements);
    x.slice = x.executor.sliceOfWrite(own, () => {
      if (plan.event !== undefined) nameChanges(own, plan.event);
      const isDone = reply.takeSlice(steps);
      if (isDone) elements.putInPlace();
      return isDone;
    });
    return;
  }
  elements.openRecord(keyspace, opened.elements.handle);
  own.draws = x.draws;
  x.draws = (x.draws + plan.elements) | 0;
  const hold = keyspace.nodes.beginRead(state.revision);
  x.slice = (isGone = false) => {
    if (!isGone && !reply.takeSlice(steps)) return false;
    keyspace.nodes.endRead(hold);
    state.databases.retireUnused(keyspace);
    return true;
  };
}

function isLong(opened: Elements, { elements, from }: Pick<Walk<Collection>, "elements" | "from">): boolean {
  if (!opened.isTree || elements <= 1) return false;
  if (from !== undefined) return isLongRange(opened, from, elements);
  return needsSlices(elements, (elements * opened.bytes) / opened.count);
}

function walkAtOnce(x: Execution, steps: Paused): void {
  const start = x.out.length;
  while (steps.next().done !== true) if (givesUp(x, start)) return;
}

/** How many of the wanted elements a pop takes. BLMPOP and BZMPOP take fewer than LMPOP and ZMPOP, since they have no slices. */
export function mostToPop({ command }: Execution, wanted: number): number {
  return wanted > limits.waitingPopMax && command.flags.includes("blocking") ? limits.waitingPopMax : wanted;
}

/** Whether a walk pauses after so many elements. */
export function pausesAfter(passed: number): boolean {
  return passed > 0 && passed % limits.elementsPerSlice === 0;
}

/** Gathers a reply slice by slice. The client gets all of it with the last slice, since an error may still take its place. */
class ReplyAside {
  readonly out = new ReplyWriter();
  readonly #client: ReplyWriter;
  readonly #parts: Buffer[] = [];
  #bytes = 0;

  constructor(client: ReplyWriter) {
    this.#client = client;
    this.out.protocol = client.protocol;
    this.out.muted = client.muted;
  }

  /** Goes on to the next pause. Returns true when the steps have ended, and the client has the reply. */
  takeSlice(steps: Paused): boolean {
    const isDone = steps.next().done === true;
    const part = this.out.cut(0);
    this.#parts.push(part);
    this.#bytes += part.length;
    if (!isDone) return false;
    if (this.out.errors > 0) this.#client.error(part.toString("latin1", 1, part.length - 2));
    else {
      this.#client.expects(this.#bytes);
      for (const each of this.#parts) this.#client.raw(each);
    }
    return true;
  }
}
