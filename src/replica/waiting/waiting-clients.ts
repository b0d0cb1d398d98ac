import { u48Max } from "../../base/numbers.ts";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import type { Target } from "../../engine/state/returns/source-keys.ts";
import type { Callers } from "../../engine/state/waiters/callers.ts";
import type { Waiter } from "../../engine/state/waiters/waiter.ts";
import type { Reserved, Served } from "../../engine/state/waiters/waiter-state.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import { Call, type CallTarget, encodeCall } from "../caller.ts";
import { LATER, type Origin, type WaitingCommands } from "../contract.ts";
import { unknownWait } from "../errors.ts";
import type { Batch } from "../write/batch.ts";
import { type BufferedReplies, reportRefusal } from "./buffered-replies.ts";
import { Confirmations } from "./confirmations.ts";
import { Departures, type DeparturesParts } from "./departures.ts";
import { GiveBacks } from "./give-backs.ts";
import { canGiveBack } from "./popped.ts";
import { Probes } from "./probes.ts";
import { WaitPrefix } from "./wait-prefix.ts";

export interface WaitingClientsParts extends DeparturesParts {
  /** Absent on a node without a log. */
  readonly consensus?: { readonly leads: boolean; readonly term: number };
  /** Submits a command to the log, bypassing the checks of `Replica.submit`. Returns false under backpressure. */
  readonly offer: (args: Arguments, db: number, origin: Origin, writeQuorum?: number) => boolean;
  /** Buffers replies that cannot be sent yet. Absent if every reply may be written immediately. */
  readonly kept?: BufferedReplies;
}

interface Client {
  readonly origin: Origin;
  /** The batch that contained the command. */
  readonly batch: Batch | undefined;
  /** The refusal that the client gets once its waiter is removed. */
  dismissal?: string;
  /** If the client has left, the targets for its keys just before the reply. */
  targets?: ReadonlyMap<string, Target>;
}

/** A blocking command to resubmit, because it was removed while its member seemed to be down. */
interface Resubmission {
  readonly db: number;
  readonly args: Arguments;
  isConnected: boolean;
}

/**
 * Tracks this node's blocked clients. Which commands are blocked ("waiters"), and what they receive, is
 * replicated engine state. This class only maps waiter IDs to connections. For example:
 *
 *     BLPOP q 5 ──► KVORUM WAIT n1 0 BLPOP q 5 ──► log ──► engine creates waiter 17 ──► begun
 *     RPUSH q a, from any client on any node   ──► log ──► engine gives "a" to 17   ──► outOf, answered
 *
 * `Confirmations` and `Departures` tell the engine which clients are connected. If a client disconnects while
 * the entry that serves it is in flight, the element is put back.
 */
export class WaitingClients implements Callers, WaitingCommands {
  readonly confirmations: Confirmations;
  readonly departures: Departures;
  readonly #parts: WaitingClientsParts;
  readonly #prefix: WaitPrefix;
  readonly #probes: Probes;
  readonly #giveBacks: GiveBacks;
  readonly #clients = new Map<number, Client>();
  readonly #ids = new Map<Origin, number>();
  /** The clients for which `leave` was called, and whether each would still read a reply. */
  readonly #leaving = new WeakMap<Origin, boolean>();
  /** Internal writes rejected with CLUSTERDOWN or TRYAGAIN. The next tick resubmits them. */
  readonly #retries: Call[] = [];
  readonly #log: CallTarget = {
    submit: ({ args, db, origin, writeQuorum }) =>
      this.#parts.offer(args, db, origin, writeQuorum) ? LATER : this.#parts.queue!.held.add(origin),
  };
  readonly #resubmissions = new Map<Origin, Resubmission>();
  /** Receives a reply that cannot be written to its client now. */
  readonly #out = new ReplyWriter();
  /** Cluster time minus monotonic time at the last `expire`, and the monotonic time of its last jump. */
  #timeOffsetMs = Number.POSITIVE_INFINITY;
  #jumpedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: WaitingClientsParts) {
    this.#parts = parts;
    this.#prefix = new WaitPrefix(parts.id);
    this.#probes = new Probes(parts.clock);
    this.#giveBacks = new GiveBacks(parts.engine, (words, db, done) =>
      this.#write(encodeCall(words), db, done),
    );
    this.departures = new Departures(parts);
    this.confirmations = new Confirmations({
      ...parts,
      log: parts.queue === undefined ? this.#log : parts.urgent,
      originOf: (id) => (this.departures.has(id) ? undefined : this.#clients.get(id)?.origin),
      probe: (origin, onConnected) => this.#probes.send(origin, onConnected),
    });
    parts.engine.waiters.callers = this;
  }

  get hasClients(): boolean {
    return this.#clients.size > 0;
  }

  /** Whether another member's write could be served to a disconnected client if this leader appended it now. */
  get mustPrecedeForwards(): boolean {
    return !this.departures.areProposed && this.#prefix.term === this.#parts.consensus?.term;
  }

  /** Returns the form in which a blocking command is logged. The result is valid until the next call. */
  entryOf(args: Arguments, origin: Origin): Arguments {
    const { engine, consensus } = this.#parts;
    if (!isSeen(origin)) return this.#prefix.plain(args);
    // A leader needs no revision, which keeps its prefix constant.
    return consensus?.leads
      ? this.#prefix.seen(args, 0, consensus.term)
      : this.#prefix.seen(args, engine.revision, 0);
  }

  /**
   * Registers the origin of a command that has just blocked as waiter `id`. Without an origin, the command
   * did not come from a client of this process.
   */
  begun(id: number, origin: Origin | undefined, batch?: Batch): void {
    if (origin !== undefined) {
      this.#clients.set(id, { origin, batch });
      if (!origin.isGone && !this.#leaving.has(origin)) {
        this.#ids.set(origin, id);
        const waiter = origin.link && this.#parts.engine.waiters.find(id);
        if (waiter?.args.is(0, "xread"))
          origin.link!.blockedAfter(waiter.args.copiesOf().slice(waiter.endKey).join(" "));
        return;
      }
    } else if (this.#parts.engine.waiters.find(id)?.member !== this.#parts.id) return;
    this.departures.add(id);
  }

  /** Reports that this shard does not serve the slots of a blocking command, after the client's earlier replies. */
  refuse(client: Client, error: string): void {
    const { origin, batch } = client;
    if (origin.isGone) return;
    if (this.#mayAnswer(client)) reportRefusal(origin, error);
    else this.#parts.kept!.keep(origin, batch!, error, this.#parts.clock.monotonicMs());
  }

  // Called by the engine

  dismissed({ id }: Waiter, error: string): void {
    const client = this.#forget(id);
    if (client !== undefined) this.refuse(client, error);
  }

  outOf(waiter: Waiter): ReplyWriter {
    const client = this.#clients.get(waiter.id);
    const out = this.#out;
    out.muted = client === undefined;
    if (client === undefined) return out;
    const { origin } = client;
    const hasLeft = this.#hasLeft(origin, waiter);
    if (hasLeft) client.targets = this.#giveBacks.targetsOf(waiter);
    // `GiveBacks` parses the reply as RESP2.
    out.protocol = hasLeft ? 2 : origin.out.protocol;
    return !hasLeft && this.#mayAnswer(client) ? origin.out : out;
  }

  answered(waiter: Waiter): void {
    const { id } = waiter;
    this.confirmations.served(waiter);
    const client = this.#forget(id);
    if (client === undefined) return;
    const { origin, batch } = client;
    if (this.#hasLeft(origin, waiter)) {
      this.#giveBacks.add(waiter, this.#out.cut(0), client.targets ?? new Map());
      if (!origin.isGone) origin.answered();
    } else if (this.#mayAnswer(client)) origin.answered();
    else this.#parts.kept!.keep(origin, batch!, this.#out.cut(0), this.#parts.clock.monotonicMs());
  }

  /** Whether a client gets no reply. One that has closed only its own side gets those that cannot be undone. */
  #hasLeft(origin: Origin, { args }: Waiter): boolean {
    return origin.isGone || (this.#leaving.get(origin) === false && canGiveBack(args));
  }

  #mayAnswer({ batch }: Client): boolean {
    const { kept } = this.#parts;
    return kept === undefined || batch === undefined || kept.mayAnswer(batch);
  }

  removed({ id, db, args, deadline, session, sequence }: Waiter): void {
    const client = this.#forget(id);
    if (client === undefined || client.origin.isGone) return;
    const { origin, dismissal } = client;
    if (this.#leaving.has(origin)) {
      // The connection closes without a reply.
      origin.answered();
      return;
    }
    if (dismissal !== undefined) {
      this.refuse(client, dismissal);
      return;
    }
    // This node, or the one that forwarded the command, seemed to be down. Block again, invisibly to the client.
    const whole = session === 0 ? args : command(["SESSION", "ID", session, sequence, 1], args);
    const again = {
      db,
      args: command(["KVORUM", "WAIT", this.#parts.id, deadline], whole),
      isConnected: false,
    };
    this.#resubmissions.set(origin, again);
    this.#probes.send(origin, () => {
      again.isConnected = true;
      this.#blockAgain(origin);
    });
  }

  offered(waiter: Waiter<Reserved | Served>): void {
    this.confirmations.offered(waiter);
  }

  /** Drops the records of a waiter, and returns its client if it has one here. */
  #forget(id: number): Client | undefined {
    this.confirmations.ended(id);
    const client = this.#clients.get(id);
    if (client === undefined) return undefined;
    this.#clients.delete(id);
    this.#ids.delete(client.origin);
    this.#probes.forget(client.origin);
    return client;
  }

  // Called by the server

  has(origin: Origin): boolean {
    return this.#ids.has(origin);
  }

  all(): Waiter[] {
    return [...this.#ids.values()].flatMap((id) => this.#parts.engine.waiters.find(id) ?? []);
  }

  argumentsOf(origin: Origin): Arguments | undefined {
    return this.#parts.engine.waiters.find(this.#ids.get(origin) ?? noWaiter)?.args;
  }

  unblock(origin: Origin, isError: boolean, ended: (outcome: boolean | string) => void): void {
    const end = (then: (isEnded: boolean) => void): void => {
      const id = this.#ids.get(origin) ?? noWaiter;
      const done = (reply: Reply): void => {
        if (reply instanceof ReplyError) ended(reply.message);
        else then(reply === 1);
      };
      // A client waits for the outcome, so a rejected write is not retried.
      const args = command(["KVORUM", "UNBLOCK", isError ? "ERROR" : "TIMEOUT", id]);
      new Call(this.#log, args, {}, done).submit();
    };
    // A blocking command gets its waiter ID only when it is applied. If it has none yet, submit a no-op
    // UNBLOCK, which is applied after it, and then try again.
    if (this.has(origin)) end(ended);
    else end(() => (this.has(origin) ? end(ended) : ended(false)));
  }

  leave(origin: Origin, isReading: boolean = false): void {
    const hadLeft = this.#leaving.has(origin);
    this.#leaving.set(origin, isReading);
    const id = this.#ids.get(origin);
    if (id !== undefined) {
      this.#ids.delete(origin);
      this.departures.add(id);
    } else if (this.#resubmissions.delete(origin)) {
      if (!origin.isGone) origin.answered();
    } else if (!hadLeft) this.departures.doubt();
  }

  dismiss(origin: Origin, error: string): void {
    const id = this.#ids.get(origin);
    if (id === undefined) return;
    this.#clients.get(id)!.dismissal = error;
    if (!this.departures.has(id)) this.departures.add(id);
  }

  // Called by the replication layer

  /**
   * Called after a state was loaded from disk. Fails the clients that are no longer blocked in that state,
   * because their replies were missed, and removes this node's waiters that have no client.
   */
  loaded(): void {
    const { engine, id } = this.#parts;
    const all = engine.waiters.all();
    const own = all.filter(({ member }) => member === id);
    const ids = new Set(own.map((waiter) => waiter.id));
    for (const [waiter, client] of [...this.#clients])
      if (!ids.has(waiter)) this.#interrupt(waiter, client, unknownWait);
    for (const waiter of ids) if (!this.#clients.has(waiter)) this.departures.add(waiter);
    this.confirmations.loaded(all);
  }

  /** Answers all blocked clients with an error, because the node applies no more entries. */
  failAll(error: string): void {
    for (const [id, client] of [...this.#clients]) this.#interrupt(id, client, error);
    for (const origin of this.#resubmissions.keys())
      this.#interrupt(noWaiter, { origin, batch: undefined }, error);
    this.#resubmissions.clear();
  }

  /**
   * Fails the clients whose commands should have timed out `graceMs` before `timeMs`, in cluster time. If any
   * are still blocked, this node is partitioned from the others and does not know their outcome. The grace
   * period restarts when cluster time jumps forward.
   */
  expire(timeMs: number, graceMs: number): void {
    const { waiters } = this.#parts.engine;
    const nowMs = this.#parts.clock.monotonicMs();
    if (timeMs - nowMs - this.#timeOffsetMs > graceMs / 2) this.#jumpedMs = nowMs;
    this.#timeOffsetMs = timeMs - nowMs;
    if (this.#clients.size === 0 || nowMs - this.#jumpedMs < graceMs) return;
    const beforeMs = timeMs - graceMs;
    // `earliest` does not cover waiters with an offer.
    for (const id of waiters.earliest > beforeMs ? this.confirmations.ids : this.#clients.keys()) {
      const client = this.#clients.get(id);
      if (client === undefined) continue;
      const deadline = waiters.find(id)?.deadline ?? 0;
      if (deadline === 0 || deadline > beforeMs) continue;
      this.#fail(id, client, unknownWait);
      this.departures.add(id);
    }
  }

  /** The probe tells a forwarding member that the command was blocked and has not timed out, so it tries another member. */
  #interrupt(id: number, client: Client, error: string): void {
    if (!client.origin.isGone) client.origin.link?.probe?.(() => {});
    this.#fail(id, client, error);
  }

  #fail(id: number, client: Client, error: string): void {
    this.#forget(id);
    const { origin } = client;
    if (origin.isGone) return;
    origin.out.error(error);
    origin.answered();
  }

  /** Retries the internal writes that are not applied yet. */
  tick(): void {
    this.#releaseSilent();
    this.departures.tick();
    this.confirmations.tick();
    for (const write of this.#retries.splice(0)) write.submit();
    for (const origin of this.#resubmissions.keys()) this.#blockAgain(origin);
  }

  // Internal writes

  /** Removes the waiters whose forwarding member does not answer. They block again when it does. */
  #releaseSilent(): void {
    const ids = this.#probes.takeLate().flatMap((origin) => this.#ids.get(origin) ?? []);
    if (ids.length === 0) return;
    for (const id of ids) this.departures.add(id);
    // The same member may have many more waiters, which would each delay the element in turn.
    for (const [origin, id] of this.#ids) if (!this.departures.has(id)) this.#probes.send(origin, () => {});
  }

  #blockAgain(origin: Origin): void {
    const again = this.#resubmissions.get(origin);
    if (again?.isConnected && this.#parts.offer(again.args, again.db, origin))
      this.#resubmissions.delete(origin);
  }

  /**
   * Submits a write of `GiveBacks`, and calls `done` once it is applied or may have been. It needs only a majority,
   * because no client waits for it, and UNDER_REPLICATED would replace its reply.
   */
  #write(args: Arguments, db: number, done: (reply: Reply) => void): void {
    const write: Call = new Call(this.#log, args, { db, writeQuorum: 1 }, (reply) => {
      if (reply instanceof ReplyError && ["CLUSTERDOWN", "TRYAGAIN"].includes(reply.code))
        this.#retries.push(write);
      else done(reply);
    });
    write.submit();
  }
}

/** Whether this member would have noticed by now if a client had disconnected. */
export function isSeen({ link, wasHeld }: Origin): boolean {
  return link?.probe === undefined && wasHeld !== true;
}

/** Encodes a command from the arguments `head`, followed by those of `rest`. */
function command(head: readonly (string | number)[], rest?: Arguments): Arguments {
  const buffers: Buffer[] = head.map((arg) => Buffer.from(String(arg)));
  for (let i = 0; i < (rest?.count ?? 0); i++)
    buffers.push(rest!.bytes.subarray(rest!.start[i]!, rest!.end[i]!));
  return encodeArguments(buffers);
}

/** Maximum number of memory pages that a command allocates when it moves one element or blocks. */
export const pagesPerWait = 2;

/** A waiter ID that matches no waiter. IDs are store revisions, which never get this high. */
const noWaiter: number = u48Max;
