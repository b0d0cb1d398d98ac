import { u48Max } from "../../base/numbers.ts";
import { copyBytes } from "../../base/words.ts";
import type { Engine } from "../../engine/engine.ts";
import { encodeArguments } from "../../engine/executor/transaction.ts";
import type { Callers } from "../../engine/state/waiters/callers.ts";
import { firstBulk, type Waiter } from "../../engine/state/waiters/waiter.ts";
import type { Clock } from "../../platform/clock.ts";
import { Arguments } from "../../protocol/arguments.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import { writeText } from "../../protocol/text-bytes.ts";
import { readWholeCommand } from "../../protocol/whole-command.ts";
import type { NodeId } from "../../raft/types.ts";
import { Call, type CallTarget } from "../caller.ts";
import { FULL, type Origin, type Verdict, type WaitingCommands } from "../contract.ts";
import { unknownWait } from "../errors.ts";
import type { Batch } from "../write/batch.ts";
import { giveBack } from "./give-back.ts";
import type { KeptReplies } from "./kept-replies.ts";

export interface WaitingClientsParts {
  readonly id: NodeId;
  readonly engine: Engine;
  readonly clock: Clock;
  /** Submits a command to the log, bypassing the checks of `Replica.submit`. */
  readonly offer: (args: Arguments, db: number, origin: Origin) => Verdict;
  /** Buffers replies that cannot be sent yet. Absent if every reply may be written immediately. */
  readonly kept?: KeptReplies;
}

interface Client {
  readonly origin: Origin;
  /** The batch that contained the command. */
  readonly batch: Batch | undefined;
}

/** A blocking command to resubmit, because the leader removed it while it considered this node down. */
interface Resubmission {
  readonly origin: Origin;
  readonly db: number;
  readonly args: Arguments;
}

/**
 * Tracks this node's blocked clients. Which commands are blocked ("waiters"), and what they receive, is
 * replicated engine state. This class only maps waiter IDs to connections. For example:
 *
 *     BLPOP q 5 ──► KVORUM WAIT n1 0 BLPOP q 5 ──► log ──► engine creates waiter 17 ──► begun
 *     RPUSH q a, from any client on any node   ──► log ──► engine gives "a" to 17   ──► outOf, answered
 *
 * A client that disconnects is removed by a log entry too. If it was served before that, the element is put
 * back.
 */
export class WaitingClients implements Callers, WaitingCommands {
  readonly #parts: WaitingClientsParts;
  readonly #clients = new Map<number, Client>();
  readonly #ids = new Map<Origin, number>();
  /**
   * Clients that have half-closed their connection, or that this node is about to disconnect. Their blocked
   * commands end without a reply.
   */
  readonly #leaving = new WeakSet<Origin>();
  /** Waiters of this node that have no client and must be removed. */
  readonly #abandoned = new Set<number>();
  /** Whether a command that removes abandoned waiters is in flight. */
  #isRemoving = false;
  /** Internal writes rejected with CLUSTERDOWN or NOREPLICAS. The next tick resubmits them. */
  readonly #retries: Call[] = [];
  readonly #log: CallTarget = { submit: ({ args, db, origin }) => this.#parts.offer(args, db, origin) };
  #resubmissions: Resubmission[] = [];
  /** Receives a reply that cannot be written to its client now. */
  readonly #out = new ReplyWriter();

  /**
   * The `KVORUM WAIT <node> 0` prefix with which a blocking command is logged. 0 means no absolute deadline
   * yet.
   */
  readonly #waitPrefix: Arguments;
  /** The reused result of `entryOf`, and its buffer, which fits typical commands. */
  readonly #entry = new Arguments();
  readonly #entryBytes = Buffer.alloc(1_024);

  constructor(parts: WaitingClientsParts) {
    this.#parts = parts;
    this.#waitPrefix = command(["KVORUM", "WAIT", parts.id, 0]);
    parts.engine.waiters.callers = this;
  }

  /** Returns the form in which a blocking command is logged. The result is valid until the next call. */
  entryOf(args: Arguments): Arguments {
    const head = this.#waitPrefix;
    const headFrom = firstBulk(head);
    const from = firstBulk(args);
    const size = countBytesMax + head.to - headFrom + args.to - from;
    const bytes = size > this.#entryBytes.length ? Buffer.allocUnsafe(size) : this.#entryBytes;
    const at = writeText(bytes, 0, `*${head.count + args.count}\r\n`);
    copyBytes(head.bytes, headFrom, head.to, bytes, at);
    copyBytes(args.bytes, from, args.to, bytes, at + head.to - headFrom);
    readWholeCommand(bytes, 0, this.#entry);
    return this.#entry;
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
        return;
      }
    } else if (this.#parts.engine.waiters.find(id)?.member !== this.#parts.id) return;
    this.#abandon(id);
  }

  // Called by the engine

  outOf({ id }: Waiter): ReplyWriter {
    const client = this.#clients.get(id);
    const out = this.#out;
    out.muted = client === undefined;
    if (client === undefined) return out;
    const { origin } = client;
    // A disconnected client's reply is encoded in RESP2, because `giveBack` parses it to restore the popped
    // element.
    out.protocol = origin.isGone ? 2 : origin.out.protocol;
    return this.#mayAnswer(client) ? origin.out : out;
  }

  answered({ id, db, args, session }: Waiter): void {
    const client = this.#clients.get(id);
    if (client === undefined) return;
    const mayAnswer = this.#mayAnswer(client);
    this.#forget(id, client);
    const { origin, batch } = client;
    if (mayAnswer) {
      origin.answered();
      return;
    }
    const reply = this.#out.cut(0);
    if (!origin.isGone) {
      this.#parts.kept!.keep(origin, batch!, reply, this.#parts.clock.monotonicMs());
      return;
    }
    // Restore the popped element, unless the command ran in a client session, which keeps the reply until the
    // client reconnects.
    if (session === 0) for (const back of giveBack(args, reply)) this.#write(back, db);
  }

  #mayAnswer({ origin, batch }: Client): boolean {
    const { kept } = this.#parts;
    return !origin.isGone && (kept === undefined || batch === undefined || kept.mayAnswer(batch));
  }

  removed({ id, db, args, deadline, session, sequence }: Waiter): void {
    const client = this.#clients.get(id);
    if (client === undefined) return;
    const isWanted = !this.#abandoned.has(id);
    this.#forget(id, client);
    const { origin } = client;
    if (origin.isGone) return;
    if (!isWanted) {
      // The connection closes without a reply.
      origin.answered();
      return;
    }
    // The leader considered this node down. Block the command again, invisibly to the client.
    const whole = session === 0 ? args : command(["SESSION", "ID", session, sequence, 1], args);
    this.#resubmissions.push({
      origin,
      db,
      args: command(["KVORUM", "WAIT", this.#parts.id, deadline], whole),
    });
    this.#blockAgain();
  }

  #forget(id: number, { origin }: Client): void {
    this.#clients.delete(id);
    this.#ids.delete(origin);
    this.#abandoned.delete(id);
  }

  // Called by the server

  has(origin: Origin): boolean {
    return this.#ids.has(origin);
  }

  unblock(origin: Origin, isError: boolean, ended: (outcome: boolean | string) => void): void {
    const end = (then: (isEnded: boolean) => void): void => {
      const id = this.#ids.get(origin) ?? noWaiter;
      const done = (reply: Reply): void => {
        if (reply instanceof ReplyError) ended(reply.message);
        else then(reply === 1);
      };
      // A client waits for the outcome, so a rejected write is not retried.
      this.#write(command(["KVORUM", "UNBLOCK", isError ? "ERROR" : "TIMEOUT", id]), 0, done, false);
    };
    // A blocking command gets its waiter ID only when it is applied. If it has none yet, submit a no-op
    // UNBLOCK, which is applied after it, and then try again.
    if (this.has(origin)) end(ended);
    else end(() => (this.has(origin) ? end(ended) : ended(false)));
  }

  leave(origin: Origin): void {
    this.#leaving.add(origin);
    const id = this.#ids.get(origin);
    if (id === undefined) return;
    this.#ids.delete(origin);
    this.#abandon(id);
  }

  // Called by the replication layer

  /**
   * Called after a state was loaded from disk. Fails the clients that are no longer blocked in that state,
   * because their replies were missed, and removes this node's waiters that have no client.
   */
  loaded(): void {
    const { engine, id } = this.#parts;
    const own = engine.waiters.all().filter(({ member }) => member === id);
    const ids = new Set(own.map((waiter) => waiter.id));
    for (const [waiter, client] of [...this.#clients])
      if (!ids.has(waiter)) this.#fail(waiter, client, unknownWait);
    for (const waiter of ids) if (!this.#clients.has(waiter)) this.#abandoned.add(waiter);
    this.#removeAbandoned();
  }

  /** Answers all blocked clients with an error, because the node applies no more entries. */
  failAll(error: string): void {
    for (const [id, client] of [...this.#clients]) this.#fail(id, client, error);
  }

  /**
   * Fails the clients whose commands should have timed out before `beforeMs`, in cluster time (the clock of
   * the log). If any are still blocked, this node is partitioned from the others and does not know their
   * outcome.
   */
  expire(beforeMs: number): void {
    const { waiters } = this.#parts.engine;
    if (this.#clients.size === 0 || waiters.earliest > beforeMs) return;
    for (const [id, client] of [...this.#clients]) {
      const deadline = waiters.find(id)?.deadline ?? 0;
      if (deadline === 0 || deadline > beforeMs) continue;
      this.#fail(id, client, unknownWait);
      this.#abandon(id);
    }
  }

  #fail(id: number, client: Client, error: string): void {
    this.#forget(id, client);
    const { origin } = client;
    if (origin.isGone) return;
    origin.out.error(error);
    origin.answered();
  }

  /** Retries the internal writes that are not applied yet. */
  tick(): void {
    this.#removeAbandoned();
    for (const write of this.#retries.splice(0)) write.submit();
    if (this.#resubmissions.length > 0) this.#blockAgain();
  }

  // Internal writes

  #abandon(id: number): void {
    this.#abandoned.add(id);
    this.#removeAbandoned();
  }

  /** Removes waiters that have no client, many in one entry. */
  #removeAbandoned(): void {
    if (this.#abandoned.size === 0 || this.#isRemoving) return;
    this.#isRemoving = true;
    const ids = [...this.#abandoned].slice(0, removalsPerEntryMax);
    this.#write(command(["KVORUM", "UNBLOCK", "GONE", ...ids]), 0, (reply) => {
      this.#isRemoving = false;
      for (const id of ids) if (this.#parts.engine.waiters.find(id) === undefined) this.#abandoned.delete(id);
      if (!(reply instanceof ReplyError)) this.#removeAbandoned();
    });
  }

  #blockAgain(): void {
    const again = this.#resubmissions.splice(0);
    for (const each of again) {
      const { origin, db, args } = each;
      if (!origin.isGone && this.#parts.offer(args, db, origin) === FULL) this.#resubmissions.push(each);
    }
  }

  /**
   * Submits an internal write, and calls `done` once it is applied or may have been. CLUSTERDOWN and
   * NOREPLICAS errors are retried if `retriesOnError`, and passed to `done` otherwise.
   */
  #write(args: Arguments, db: number, done: (reply: Reply) => void = () => {}, retriesOnError = true): void {
    const write: Call = new Call(this.#log, args, { db }, (reply) => {
      const code = reply instanceof ReplyError ? reply.code : "";
      if (retriesOnError && (code === "CLUSTERDOWN" || code === "NOREPLICAS")) this.#retries.push(write);
      else done(reply);
    });
    write.submit();
  }
}

/** Encodes a command from the arguments `head`, followed by those of `rest`. */
function command(head: readonly (string | number)[], rest?: Arguments): Arguments {
  const buffers: Buffer[] = head.map((arg) => Buffer.from(String(arg)));
  for (let i = 0; i < (rest?.count ?? 0); i++)
    buffers.push(rest!.bytes.subarray(rest!.start[i]!, rest!.end[i]!));
  return encodeArguments(buffers);
}

/** Maximum length of the RESP line with the number of arguments. */
const countBytesMax = 16;
/** Maximum number of waiters that one entry removes. Removing this many takes a few milliseconds. */
const removalsPerEntryMax = 1_000;
/** Maximum number of memory pages that a command allocates when it moves one element or blocks. */
export const pagesPerWait = 2;

/** A waiter ID that matches no waiter. IDs are store revisions, which never get this high. */
const noWaiter: number = u48Max;
