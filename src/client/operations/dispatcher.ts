import { limits } from "../../base/limits.ts";
import { stayAwake } from "../../platform/awake.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import type { ClientCluster } from "../cluster/cluster.ts";
import { Freshness } from "../cluster/freshness.ts";
import type { ClientNode } from "../cluster/node.ts";
import { Router } from "../cluster/route.ts";
import type { ClientEnvironment } from "../connection/connection.ts";
import {
  answeredError,
  type ConnectionError,
  isPermanentRefusal,
  KvClientError,
  refusedError,
  scriptError,
} from "../errors.ts";
import { linearizable } from "../options/consistency.ts";
import type { Settings } from "../options/options.ts";
import { aborts } from "./aborts.ts";
import { Deadlines } from "./deadlines.ts";
import type { Operation, Owner } from "./operation.ts";
import { outcomeOf } from "./outcome.ts";
import { Retries } from "./retries.ts";
import { type OpenSession, WriteNumbering } from "./session.ts";
import type { Telemetry } from "./telemetry.ts";

export interface DispatcherParts {
  readonly settings: Settings;
  readonly environment: ClientEnvironment;
  readonly random: () => number;
  readonly cluster: ClientCluster;
  readonly telemetry: Telemetry;
  readonly openSession: OpenSession;
}

/** The number of attempts made without delay. Later attempts use exponential backoff. */
const promptTries = 3;
const delayMsMin = 20;
const delayMsMax = 500;

/**
 * Executes operations, retrying them on other nodes and connections if necessary. An operation's steps:
 *
 * 1. A write is assigned a session sequence number, so that it is safe to retry.
 * 2. The router picks a node, and the operation is sent on a shared connection to it.
 * 3. If it was not applied, or its outcome is unknown but a retry is safe, step 2 is repeated, immediately or
 *    after a backoff.
 * 4. Otherwise it succeeds, or fails with an error that says whether it may have been applied.
 */
export class Dispatcher implements Owner {
  readonly #freshness: Freshness;
  readonly #parts: DispatcherParts;
  readonly #router: Router;
  readonly #deadlines: Deadlines;
  readonly #retries: Retries<Operation>;
  readonly #sessions: WriteNumbering<Operation>;
  /** Number of unfinished operations. `#bytes` is the total size of their commands. */
  #count = 0;
  #bytes = 0;
  #isClosing = false;
  #whenIdle: (() => void) | undefined;

  constructor(parts: DispatcherParts) {
    const { settings, environment, random, cluster, openSession } = parts;
    const { clock } = environment;
    this.#parts = parts;
    this.#freshness = new Freshness(settings.silenceMs);
    this.#router = new Router(cluster, this.#freshness, settings.readFrom, random);
    this.#deadlines = new Deadlines(clock, stayAwake);
    this.#retries = new Retries(clock, (operation) => this.#begin(operation));
    this.#sessions = new WriteNumbering(
      openSession,
      () => this.#deadlines.nowMs,
      (operation) => this.#try(operation),
      (operation, error) => operation.fail(failureOf(error)),
    );
  }

  get pending(): number {
    return this.#count;
  }

  get sessionId(): number | bigint | undefined {
    return this.#sessions.current?.id;
  }

  /**
   * Starts an operation. If it is rejected, for example because the client is closed, the operation fails
   * rather than this method throwing.
   */
  start(operation: Operation, timeoutMs: number, signal: AbortSignal | undefined): void {
    const bytes = bytesOf(operation.words);
    operation.bytes = Math.max(bytes, 0);
    this.#count++;
    this.#bytes += operation.bytes;
    this.#deadlines.add(operation, timeoutMs === 0 ? Number.POSITIVE_INFINITY : timeoutMs);
    this.#parts.telemetry.began(operation);
    const refusal = this.#refusalOf(operation, bytes, signal);
    if (refusal !== undefined) {
      operation.fail(refusal);
      return;
    }
    if (signal !== undefined) {
      operation.signal = signal;
      aborts.add(operation, signal);
    }
    operation.writesBefore = this.#freshness.writes;
    this.#begin(operation);
  }

  /** Records that a node has acknowledged a write sent over an acquired connection. */
  wrote(node: ClientNode): void {
    this.#freshness.wrote(node);
  }

  /** Stops accepting operations. Resolves when all pending ones have finished. */
  close(): Promise<void> {
    this.#isClosing = true;
    if (this.#count === 0) return Promise.resolve();
    return new Promise((resolve) => {
      this.#whenIdle = resolve;
    });
  }

  /** Fails all unfinished operations. */
  destroy(message: string): void {
    this.#isClosing = true;
    this.#retries.clear();
    for (const operation of this.#deadlines.all() as Operation[]) {
      operation.fail(new KvClientError("CLOSED", message, appliedTo(operation)));
    }
  }

  answered(operation: Operation, reply: Reply): void {
    this.#left(operation);
    if (operation.isOver) return;
    if (reply instanceof ReplyError) {
      this.#refused(operation, reply);
      return;
    }
    if (operation.sentUnder.isStale && operation.nodeIncarnation !== operation.node!.incarnation) {
      // The node may have restarted since it was chosen, and may lack writes that this read must see.
      this.#retry(operation);
      return;
    }
    this.#noteSeen(operation);
    this.#freshness.saw(operation.revisionIn(reply));
    operation.succeed(reply);
  }

  failed(operation: Operation, error: ConnectionError): void {
    this.#left(operation);
    if (operation.isOver) return;
    operation.lastError = new KvClientError(error.code, error.message, error.applied, { cause: error });
    if (isPermanentRefusal(error)) {
      operation.fail(refusedError(error, operation.isInDoubt));
      return;
    }
    if (error.applied !== "no") operation.isInDoubt = true;
    if (operation.isInDoubt && !operation.isRepeatable) this.#unknown(operation, error.message);
    else this.#retry(operation);
  }

  expired(operation: Operation): void {
    const lastError = operation.isQueued ? this.#sessions.lastError : operation.lastError;
    const reason = lastError === undefined ? "" : `; last: ${lastError.message}`;
    const message = `${operation.name} was not over in time${reason}`;
    if (appliedTo(operation) === "maybe") this.#unknown(operation, message);
    else operation.fail(new KvClientError("TIMEOUT", message, "no", { cause: lastError }));
  }

  over(operation: Operation): void {
    this.#deadlines.remove(operation);
    this.#leave(operation);
    this.#sessions.leave(operation);
    if (operation.signal !== undefined) aborts.remove(operation, operation.signal);
    this.#count--;
    this.#bytes -= operation.bytes;
    this.#parts.telemetry.ended(operation);
    if (operation.number !== undefined) this.#sessions.release(operation.number);
    if (this.#count === 0) this.#whenIdle?.();
  }

  #refusalOf({ kind }: Operation, bytes: number, signal: AbortSignal | undefined): KvClientError | undefined {
    if (bytes < 0) return new KvClientError("ERR", "an argument is neither text, bytes nor a number");
    // Allow SESSION OPEN (kind "harmless") while closing, because pending writes may still need a session.
    if (this.#isClosing && kind !== "harmless") return new KvClientError("CLOSED", "the client is closed");
    if (signal?.aborted)
      return new KvClientError("ABORTED", "the operation was aborted", "no", { cause: signal.reason });
    if (this.#count <= limits.clientOperationsMax && this.#bytes <= limits.clientBytesMax) return undefined;
    return new KvClientError("BUSY", "too many operations are pending: try again later");
  }

  /** Assigns a session sequence number if the operation is a write that needs one, then sends it. */
  #begin(operation: Operation): void {
    if (operation.isOver) return;
    const isNumbered = operation.kind === "write" && this.#parts.settings.exactlyOnce;
    if (isNumbered && operation.number === undefined) this.#sessions.number(operation);
    else this.#try(operation);
  }

  #try(operation: Operation): void {
    if (operation.isOver) return;
    if (!operation.consistency.isStale) this.#sendTo(operation, this.#router.pick(operation));
    else if (this.#freshness.covers(operation.writesBefore)) this.#sendToFresh(operation);
    else this.#tryWhenKnown(operation);
  }

  #tryWhenKnown(operation: Operation): void {
    this.#freshness.learn().then(
      () => this.#try(operation),
      () => this.#sendToAny(operation),
    );
  }

  #sendToFresh(operation: Operation): void {
    const node = this.#router.pickFresh(operation);
    if (node === undefined) this.#sendToAny(operation);
    else this.#sendTo(operation, node);
  }

  /**
   * Sends a stale read as a linearizable read. Used when no node is known to have all of this client's
   * writes.
   */
  #sendToAny(operation: Operation): void {
    if (!operation.isOver) this.#sendTo(operation, this.#router.pick(operation), linearizable);
  }

  /** Records which of this client's writes the node is known to have applied, based on its reply. */
  #noteSeen(operation: Operation): void {
    const node = operation.node!;
    if (!operation.changesNothing) this.#freshness.wrote(node);
    else if (operation.sentUnder === linearizable) this.#freshness.sawAll(node, operation.writesBefore);
  }

  #sendTo(operation: Operation, node: ClientNode | undefined, consistency = operation.consistency): void {
    operation.attempts++;
    operation.sentUnder = consistency;
    if (node === undefined) {
      operation.lastError ??= new KvClientError("UNREACHABLE", "no node can be reached at the moment");
      this.#retry(operation);
      return;
    }
    operation.node = node;
    operation.nodeIncarnation = node.incarnation;
    operation.isAssigned = true;
    node.inFlight++;
    node.lane(consistency).send(operation);
  }

  /** Marks the operation as no longer in flight, after a reply or a connection failure. */
  #left(operation: Operation): void {
    operation.isSent = false;
    this.#leave(operation);
  }

  #leave(operation: Operation): void {
    if (!operation.isAssigned) return;
    operation.isAssigned = false;
    operation.node!.inFlight--;
  }

  #refused(operation: Operation, reply: ReplyError): void {
    const outcome = outcomeOf(reply, operation.runsWritingScript);
    const mayBeFromScript = operation.runsWritingScript && ["final", "unknown"].includes(outcome.type);
    operation.lastError = (mayBeFromScript ? scriptError : answeredError)(reply, operation.isInDoubt);
    if (operation.lastError.applied === "yes") this.#noteSeen(operation);
    switch (outcome.type) {
      case "elsewhere":
        this.#redirect(operation, outcome.leader && this.#parts.cluster.hinted(outcome.leader));
        break;
      case "refused":
        // Retry immediately, since another node may be ready or know the leader. BUSY and NOREPLICAS apply to
        // the whole cluster, so back off first.
        this.#retry(operation, reply.code !== "BUSY" && reply.code !== "NOREPLICAS");
        break;
      case "unknown":
        operation.isInDoubt = true;
        if (operation.isRepeatable) this.#retry(operation);
        else operation.fail(operation.lastError);
        break;
      case "noSession":
        this.#newNumber(operation);
        break;
      case "noScript":
        if (operation.useSource()) this.#beginAgain(operation);
        else operation.fail(operation.lastError);
        break;
      case "final":
        operation.fail(operation.lastError);
    }
  }

  /**
   * Starts over after a reply that proves that no attempt was applied. A write needs a new sequence number,
   * because the server has stored that reply under the old one.
   */
  #beginAgain(operation: Operation): void {
    operation.isInDoubt = false;
    operation.lastError = undefined;
    operation.node = undefined;
    this.#giveNumberBack(operation);
    this.#begin(operation);
  }

  #redirect(operation: Operation, node: ClientNode | undefined): void {
    // Do not follow a redirect for a stale read: the target may not have all of this client's writes.
    const isOpen = !operation.sentUnder.isStale && operation.attempts <= promptTries;
    if (node === undefined || !isOpen || node.isBackingOff) this.#retry(operation);
    else this.#sendTo(operation, node, operation.sentUnder);
  }

  /**
   * Handles NOSESSION. If the write was sent only once, it was not applied and is resent in a new session. If
   * it was sent more than once, an earlier attempt may have been applied before the session expired.
   */
  #newNumber(operation: Operation): void {
    const { number } = operation;
    if (number === undefined || operation.isInDoubt) {
      this.#unknown(operation, "the session of the write has expired, and it was sent more than once");
      return;
    }
    operation.number = undefined;
    this.#sessions.lost(number.session);
    this.#sessions.number(operation);
  }

  /** Retries an operation: immediately for the first attempts, then with backoff. */
  #retry(operation: Operation, mayBePrompt: boolean = true): void {
    if (operation.isOver) return;
    const { attempts } = operation;
    this.#parts.telemetry.retried();
    if (attempts > 1) void this.#parts.cluster.refresh();
    const isPrompt = mayBePrompt && attempts < promptTries && operation.node !== undefined;
    const delayMs = Math.min(delayMsMax, delayMsMin * 2 ** Math.max(0, attempts - promptTries));
    if (isPrompt) {
      queueMicrotask(() => this.#try(operation));
      return;
    }
    this.#retries.after(delayMs * (0.5 + this.#parts.random()), operation);
    if (!operation.isInDoubt) this.#giveNumberBack(operation);
  }

  /**
   * Releases the sequence number of a write that was definitely not applied. A session can only be a limited
   * distance ahead of its oldest outstanding number, so keeping it could block other writes.
   */
  #giveNumberBack(operation: Operation): void {
    const { number } = operation;
    if (number === undefined) return;
    operation.number = undefined;
    this.#sessions.release(number);
  }

  #unknown(operation: Operation, message: string): void {
    const cause = operation.lastError;
    operation.fail(
      new KvClientError("UNKNOWN_OUTCOME", message, "maybe", cause === undefined ? {} : { cause }),
    );
  }
}

/** Returns "maybe" if an operation that fails now may have been applied, and "no" otherwise. */
function appliedTo({ changesNothing, isInDoubt, isSent }: Operation): "maybe" | "no" {
  return !changesNothing && (isInDoubt || isSent) ? "maybe" : "no";
}

/** Returns a command's approximate size in bytes, or -1 if an argument cannot be sent. */
function bytesOf(words: readonly RequestArgument[]): number {
  let bytes = 0;
  for (const word of words) {
    if (typeof word === "string" || word instanceof Uint8Array) bytes += word.length;
    else if (typeof word === "bigint" || (typeof word === "number" && !Number.isNaN(word))) bytes += 8;
    else return -1;
  }
  return bytes;
}

function failureOf(error: Error): KvClientError {
  return error instanceof KvClientError
    ? error
    : new KvClientError("ERR", error.message, "no", { cause: error });
}
