import type { Engine } from "../../engine/engine.ts";
import { isServed, spanOf, type Waiter } from "../../engine/state/waiters/waiter.ts";
import { deadlineOf } from "../../engine/storage/memory/record.ts";
import { Span } from "../../engine/storage/trees/item.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { CallArgument } from "../caller.ts";
import { legacyPushes, type Popped, type PoppedElement, partsOf, readPopped } from "./popped.ts";

/** Submits an internal write, and calls `done` once it is applied or may have been. */
type Write = (words: readonly CallArgument[], db: number, done: (reply: Reply) => void) => void;

/** Elements of one pop, which has this number in `Returns.localSources`. */
interface LocalPop {
  readonly number: number;
  readonly revision: number;
  readonly elements: readonly PoppedElement[];
}

/** The pops to put back into one key, at one end if it is a list. */
interface Queue extends Omit<Popped, "elements"> {
  readonly db: number;
  readonly name: string;
  /** The pops that no submitted KVORUM RETURN contains. */
  pops: LocalPop[];
  readonly tickets: number[];
}

/**
 * Puts back the elements that were popped for this member's clients after they had disconnected. Only this member knows
 * about such a pop, so it tracks the key locally until a ticket does that on all members (engine/state/returns/README.md).
 */
export class GiveBacks {
  readonly #engine: Engine;
  readonly #write: Write;
  /** Each of these has a write in flight. */
  readonly #queues = new Map<string, Queue>();
  #lastNumber = 0;

  constructor(engine: Engine, write: Write) {
    this.#engine = engine;
    this.#write = write;
  }

  /** Returns the expiry times of a waiter's keys by name, which its reply removes. A key that is gone has none. */
  deadlinesOf(waiter: Waiter): ReadonlyMap<string, number> {
    const { db, args, firstKey, endKey } = waiter;
    const keyspace = this.#engine.keyspaces[db]!;
    const deadlines = new Map<string, number>();
    for (const at of isServed(waiter) ? waiter.state.keys : range(firstKey, endKey)) {
      const key = spanOf(waiter, at);
      const handle = keyspace.peek(key.bytes, key.from, key.to);
      const current = handle === 0 ? undefined : deadlineOf(keyspace.arena, handle);
      const deadline = isServed(waiter)
        ? this.#engine.returns.sources.deadlineOf(db, key, waiter.state.revision)
        : current;
      if (deadline !== undefined) deadlines.set(args.text(at), deadline);
    }
    return deadlines;
  }

  /** Puts back the elements of a RESP2 reply that the engine has just written. `deadlines` are from before that reply. */
  add(waiter: Waiter, reply: Buffer, deadlines: ReadonlyMap<string, number>): void {
    const { db, args, session, state } = waiter;
    const engine = this.#engine;
    // The engine sends an unconfirmed reply only if its elements cannot be put back.
    if (state.name === "served" && state.confirmation === "pending") return;
    // A client's own session keeps the reply until it reconnects.
    if (session !== 0 && engine.sessions.find(session)?.link === undefined) return;
    const revision = state.name === "served" ? state.revision : engine.revision;
    const popped = readPopped(args, reply, revision);
    const deadline = popped && deadlines.get(popped.key.toString("latin1"));
    if (popped === undefined || deadline === undefined) return;
    if (!engine.rules.guardedReturns) {
      const [first, ...others] = legacyPushes(popped);
      this.#writeFirst(waiter, first!, (outcome) => {
        if (session !== 0 && outcome instanceof ReplyError) return;
        for (const words of others) this.#write(words, db, () => {});
      });
      return;
    }
    const pop = { number: ++this.#lastNumber, revision, elements: popped.elements };
    const key = spanOfKey(popped);
    engine.returns.localSources.add(db, key, pop.number, deadline);
    if (session === 0) this.#enqueue(db, popped, pop, []);
    else
      this.#writeFirst(waiter, ["KVORUM", "TRACK", popped.key, deadline], (ticket) => {
        if (typeof ticket === "number") this.#enqueue(db, popped, pop, [ticket]);
        else engine.returns.localSources.remove(db, key, pop.number);
      });
  }

  /** The sender of a link may still ask for the reply. A write in its session drops that, or fails because the sender has it. */
  #writeFirst(
    { db, session, sequence }: Waiter,
    words: readonly CallArgument[],
    done: (reply: Reply) => void,
  ): void {
    const prefix = session === 0 ? [] : ["SESSION", "ID", session, sequence + 2, sequence + 2];
    this.#write([...prefix, ...words], db, done);
  }

  #enqueue(db: number, { key, target }: Popped, pop: LocalPop, tickets: number[]): void {
    const name = `${db} ${target} ${key.toString("latin1")}`;
    const queue = this.#queues.get(name);
    queue?.pops.push(pop);
    queue?.tickets.push(...tickets);
    if (queue === undefined) this.#continue({ db, name, key, target, pops: [pop], tickets });
  }

  /** Submits the next write of a queue, or ends it. */
  #continue(queue: Queue): void {
    const { db, name, key, tickets } = queue;
    const { sources, localSources } = this.#engine.returns;
    const span = spanOfKey(queue);
    const deadlineOfPop = ({ number }: LocalPop): number | undefined =>
      localSources.deadlineOf(db, span, number);
    for (const pop of this.#take(queue, (each) => deadlineOfPop(each) === undefined))
      this.#forget(queue, pop);
    if (queue.pops.length === 0) {
      this.#queues.delete(name);
      return;
    }
    this.#queues.set(name, queue);
    const deadline = deadlineOfPop(queue.pops.at(-1)!)!;
    // From here on, a ticket with the same expiry time changes with the local record.
    const ticket = tickets.find(
      (each) => this.#engine.returns.hasTicket(each) && sources.deadlineOf(db, span, each) === deadline,
    );
    if (ticket !== undefined)
      this.#return(
        queue,
        ticket,
        this.#take(queue, (pop) => deadlineOfPop(pop) === deadline),
      );
    else
      this.#write(["KVORUM", "TRACK", key, deadline], db, (reply) => {
        if (typeof reply === "number") tickets.push(reply);
        else if (!isUnknown(reply)) for (const pop of queue.pops.splice(0)) this.#forget(queue, pop);
        this.#continue(queue);
      });
  }

  /** Puts pops back. The last part goes first, so that each one belongs at the end of a list. */
  #return(queue: Queue, ticket: number, pops: LocalPop[]): void {
    const { db, key, target } = queue;
    const parts = partsOf(
      pops.sort((a, b) => a.revision - b.revision).flatMap(({ elements }) => elements),
    ).reverse();
    const rejected = new Set<PoppedElement>();
    let unanswered = parts.length;
    for (const part of parts)
      this.#write(["KVORUM", "RETURN", key, ticket, target, ...part.flat()], db, (reply) => {
        if (reply === null) for (const element of part) rejected.add(element);
        if (--unanswered > 0) return;
        for (const pop of pops) {
          const elements = pop.elements.filter((element) => rejected.has(element));
          if (elements.length > 0) queue.pops.push({ ...pop, elements });
          else this.#forget(queue, pop);
        }
        this.#continue(queue);
      });
  }

  /** Removes the matching pops from a queue, and returns them. */
  #take(queue: Queue, matches: (pop: LocalPop) => boolean): LocalPop[] {
    const taken = queue.pops.filter(matches);
    if (taken.length > 0) queue.pops = queue.pops.filter((pop) => !matches(pop));
    return taken;
  }

  #forget(queue: Queue, { number }: LocalPop): void {
    this.#engine.returns.localSources.remove(queue.db, spanOfKey(queue), number);
  }
}

function isUnknown(reply: Reply): boolean {
  return reply instanceof ReplyError && reply.code === "UNKNOWN_OUTCOME";
}

function spanOfKey({ key }: { readonly key: Buffer }): Span {
  return new Span().set(key, 0, key.length);
}

function range(from: number, to: number): number[] {
  return Array.from({ length: to - from }, (_, i) => from + i);
}
