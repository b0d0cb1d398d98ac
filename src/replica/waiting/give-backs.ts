import type { Engine } from "../../engine/engine.ts";
import { databaseOf, keyBytesOf, type Place } from "../../engine/state/returns/place.ts";
import { RemovalFilter } from "../../engine/state/returns/removal.ts";
import { isSameRoute, type Target } from "../../engine/state/returns/source-keys.ts";
import { isServed, placeAt, spanOf, type Waiter } from "../../engine/state/waiters/waiter.ts";
import { deadlineOf } from "../../engine/storage/memory/record.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { CallArgument } from "../caller.ts";
import { type Popped, type PoppedElement, partsOf, readPopped, withoutDropped } from "./popped.ts";

/** Submits an internal write, and calls `done` once it is applied or may have been. */
type Write = (words: readonly CallArgument[], db: number, done: (reply: Reply) => void) => void;

/** Elements of one pop, which has this number in `Returns.localSources`. */
interface LocalPop {
  readonly number: number;
  readonly revision: number;
  readonly elements: readonly PoppedElement[];
}

/** The reply to KVORUM TRACK, and the key that was given to it. */
interface Ticket {
  readonly number: number;
  readonly origin: Place;
}

/** The pops to put back into one key, at one end if it is a list. */
interface Queue {
  readonly origin: Place;
  readonly end: Popped["end"];
  /** The pops that no submitted KVORUM RETURN contains. */
  pops: LocalPop[];
  readonly tickets: Ticket[];
}

/**
 * Puts back the elements that were popped for this member's clients after they had disconnected. Only this member knows
 * about such a pop, so it tracks the key locally until a ticket does that on all members (engine/state/returns/README.md).
 */
export class GiveBacks {
  readonly #engine: Engine;
  readonly #write: Write;
  /** By end and origin. Each of these has a write in flight. */
  readonly #queues = new Map<string, Queue>();
  #lastNumber = 0;

  constructor(engine: Engine, write: Write) {
    this.#engine = engine;
    this.#write = write;
  }

  /** Returns the targets for a waiter's keys by name, which its reply removes. A key that is gone has none. */
  targetsOf(waiter: Waiter): ReadonlyMap<string, Target> {
    const { args, firstKey, endKey } = waiter;
    const targets = new Map<string, Target>();
    for (let at = firstKey; at < endKey; at++) {
      const target = this.#targetAt(waiter, at);
      if (target !== undefined) targets.set(args.text(at), target);
    }
    return targets;
  }

  #targetAt(waiter: Waiter, at: number): Target | undefined {
    const place = placeAt(waiter, at);
    if (isServed(waiter)) return this.#engine.returns.sources.targetOf(place, waiter.state.revision);
    const keyspace = this.#engine.keyspaces[waiter.db]!;
    const { bytes, from, to } = spanOf(waiter, at);
    const handle = keyspace.peek(bytes, from, to);
    return handle === 0 ? undefined : { place, deadline: deadlineOf(keyspace.arena, handle), removals: [] };
  }

  /** Puts back the elements of a RESP2 reply that the engine has just written. `targets` are from before that reply. */
  add(waiter: Waiter, reply: Buffer, targets: ReadonlyMap<string, Target>): void {
    const { args, session, sequence, state } = waiter;
    const engine = this.#engine;
    // There is nothing to do for an unconfirmed reply: the engine sends one only if it cannot put the elements back.
    if (state.name === "served" && state.confirmation === "pending") return;
    // A client's own session keeps the reply until it reconnects, so putting the elements back would duplicate them.
    if (session !== 0 && engine.sessions.find(session)?.link === undefined) return;
    const revision = state.name === "served" ? state.revision : engine.revision;
    const popped = readPopped(args, reply, revision);
    const target = popped && targets.get(popped.key.toString("latin1"));
    if (popped === undefined || target === undefined) return;
    // The sender of a link may still ask for the reply. A write in its session drops that, or fails because the sender has it.
    const prefix = session === 0 ? [] : ["SESSION", "ID", session, sequence + 2, sequence + 2];
    const { end } = popped;
    const origin = target.place;
    const elements = withoutDropped(popped.elements, new RemovalFilter(target.removals));
    const pop = { number: ++this.#lastNumber, revision, elements };
    engine.returns.localSources.add(pop.number, target);
    if (session === 0) this.#enqueue({ origin, end, pops: [pop], tickets: [] });
    else
      this.#track(target, prefix, (ticket) => {
        if (ticket === undefined) engine.returns.localSources.remove(origin, pop.number);
        else this.#enqueue({ origin, end, pops: [pop], tickets: [ticket] });
      });
  }

  /** Gets a ticket, or undefined if that is refused. */
  #track(target: Target, prefix: readonly CallArgument[], done: (ticket: Ticket | undefined) => void): void {
    const { place, deadline, fallback } = target;
    const words = [...prefix, "KVORUM", "TRACK", keyBytesOf(place), deadline];
    if (fallback !== undefined) words.push(Buffer.from(fallback.place, "latin1"), fallback.deadline);
    this.#write(words, databaseOf(place), (reply) => {
      if (reply instanceof ReplyError && reply.code === "UNKNOWN_OUTCOME") this.#track(target, prefix, done);
      else done(typeof reply === "number" ? { number: reply, origin: place } : undefined);
    });
  }

  #enqueue(added: Queue): void {
    const queue = this.#queues.get(added.end + added.origin);
    queue?.pops.push(...added.pops);
    queue?.tickets.push(...added.tickets);
    if (queue !== undefined) return;
    this.#queues.set(added.end + added.origin, added);
    this.#continue(added);
  }

  /** Submits the next write of a queue, or ends it. */
  #continue(queue: Queue): void {
    const { origin, end, tickets } = queue;
    const { returns } = this.#engine;
    const targetOf = ({ number }: LocalPop): Target | undefined =>
      returns.localSources.targetOf(origin, number);
    for (const pop of take(queue, (each) => targetOf(each) === undefined)) this.#forget(queue, pop);
    if (queue.pops.length === 0) {
      this.#queues.delete(end + origin);
      for (const ticket of tickets) this.#writeReturn(ticket, [], () => {});
      return;
    }
    for (const ticket of tickets) {
      const shared =
        returns.hasTicket(ticket.number) && returns.sources.targetOf(ticket.origin, ticket.number);
      if (!shared) continue;
      // From here on, a ticket with the same route changes with the local record.
      const matches = (pop: LocalPop): boolean =>
        isSameRoute(targetOf(pop)!, shared) && (shared.removals.length === 0 || pop.revision < ticket.number);
      if (!queue.pops.some(matches)) continue;
      const pops = take(queue, matches).map((pop) => {
        // Apply only the earlier removals here. The engine applies the later ones, which the ticket records.
        const filter = new RemovalFilter(
          targetOf(pop)!.removals.filter(({ revision }) => revision <= ticket.number),
        );
        const elements = withoutDropped(pop.elements, filter);
        returns.localSources.consume(origin, filter);
        return { ...pop, elements };
      });
      this.#return(queue, ticket, pops);
      return;
    }
    this.#track(targetOf(queue.pops.at(-1)!)!, [], (ticket) => {
      if (ticket !== undefined) tickets.push(ticket);
      else for (const pop of queue.pops.splice(0)) this.#forget(queue, pop);
      this.#continue(queue);
    });
  }

  /** Puts pops back. The last part goes first, so that each one belongs at the end of a list. */
  #return(queue: Queue, ticket: Ticket, pops: LocalPop[]): void {
    const parts = partsOf(
      pops.sort((a, b) => a.revision - b.revision).flatMap(({ elements }) => elements),
    ).reverse();
    const rejected = new Set<PoppedElement>();
    const finish = (): void => {
      for (const pop of pops) {
        const elements = pop.elements.filter((element) => rejected.has(element));
        if (elements.length > 0) queue.pops.push({ ...pop, elements });
        else this.#forget(queue, pop);
      }
      this.#continue(queue);
    };
    let unanswered = parts.length;
    if (unanswered === 0) finish();
    for (const part of parts)
      this.#writeReturn(ticket, [queue.end, ...part.flat()], (reply) => {
        if (reply === null) for (const element of part) rejected.add(element);
        if (--unanswered === 0) finish();
      });
  }

  #writeReturn(
    { origin, number }: Ticket,
    rest: readonly CallArgument[],
    done: (reply: Reply) => void,
  ): void {
    this.#write(["KVORUM", "RETURN", keyBytesOf(origin), number, ...rest], databaseOf(origin), done);
  }

  #forget({ origin }: Queue, { number }: LocalPop): void {
    this.#engine.returns.localSources.remove(origin, number);
  }
}

/** Removes the matching pops from a queue, and returns them. */
function take(queue: Queue, matches: (pop: LocalPop) => boolean): LocalPop[] {
  const taken = queue.pops.filter(matches);
  if (taken.length > 0) queue.pops = queue.pops.filter((pop) => !matches(pop));
  return taken;
}
