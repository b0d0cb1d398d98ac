import { isUint8Array } from "node:util/types";
import type { Address } from "../../base/address.ts";
import { limits } from "../../base/limits.ts";
import { stayAwake } from "../../platform/awake.ts";
import { realMicrotask } from "../../platform/real-time.ts";
import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { RequestArgument } from "../../protocol/request-encoder.ts";
import type { ClientNode } from "../cluster/node.ts";
import type { ClientShard, ClientShards } from "../cluster/shards.ts";
import { homeSlot } from "../cluster/slots.ts";
import type { ClientEnvironment } from "../connection/connection.ts";
import {
  answeredError,
  type ConnectionError,
  connectionErrorCodes,
  isPermanentRefusal,
  KvClientError,
  refusedError,
  scriptError,
} from "../errors.ts";
import { linearizable } from "../options/consistency.ts";
import type { Settings } from "../options/options.ts";
import { aborts } from "./aborts.ts";
import { CrossShardRunner } from "./cross-shard-runner.ts";
import { Deadlines } from "./deadlines.ts";
import type { Operation, Owner } from "./operation.ts";
import { isUnknownCursor, outcomeOf } from "./outcome.ts";
import { Retries } from "./retries.ts";
import type { Opening } from "./session.ts";
import { ShardSessions } from "./shard-sessions.ts";
import type { Telemetry } from "./telemetry.ts";

export interface DispatcherParts {
  readonly settings: Settings;
  readonly environment: ClientEnvironment;
  readonly random: () => number;
  readonly shards: ClientShards;
  readonly telemetry: Telemetry;
  readonly openSession: (shard: ClientShard) => Opening;
}

/** The number of attempts made without delay. Later attempts use exponential backoff. */
const promptTries = 3;
const delayMsMin = 20;
const delayMsMax = 500;
const crossShard =
  "CROSSSLOT the keys of the transaction are in different shards: give them the same hash tag";

/**
 * Executes operations, retrying them on other nodes and connections if necessary. An operation's steps:
 *
 * 1. A write is assigned a sequence number in its shard's session, so that it is safe to retry.
 * 2. The shard's router picks a node, and the operation is sent on a shared connection to it.
 * 3. If it was not applied, or its outcome is unknown but a retry is safe, step 2 is repeated, immediately or
 *    after a backoff.
 * 4. Otherwise it succeeds, or fails with an error that says whether it may have been applied.
 */
export class Dispatcher implements Owner {
  readonly #parts: DispatcherParts;
  readonly #crossShard: CrossShardRunner;
  readonly #deadlines: Deadlines;
  readonly #retries: Retries<Operation>;
  readonly #sessions: ShardSessions;
  /** Number of unfinished operations. `#bytes` is the total size of their commands. */
  #count = 0;
  #bytes = 0;
  #isClosing = false;
  #whenIdle: (() => void) | undefined;

  constructor(parts: DispatcherParts) {
    const { clock } = parts.environment;
    this.#parts = parts;
    this.#deadlines = new Deadlines(clock, stayAwake);
    this.#retries = new Retries(clock, (operation) => this.#begin(operation));
    this.#crossShard = new CrossShardRunner({
      shards: parts.shards,
      database: parts.settings.database,
      random: parts.random,
      owner: this,
      start: (part) => this.start(part, 0, undefined),
      sendWhole: (operation) => this.#begin(operation),
    });
    this.#sessions = new ShardSessions(
      parts.openSession,
      () => this.#deadlines.nowMs,
      (operation) => this.#try(operation),
    );
  }

  get pending(): number {
    return this.#count;
  }

  sessionIdIn(shard: ClientShard): number | bigint | undefined {
    return this.#sessions.idIn(shard);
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
    if (!this.#crossShard.takes(operation)) this.#begin(operation);
  }

  /** Records that a node has acknowledged a write to any shard, sent over an acquired connection. */
  wrote(node: ClientNode): void {
    for (const shard of this.#parts.shards.all) this.#wrote(shard, node);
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
    this.#ownerOf(operation).freshness.saw(operation.revisionIn(reply));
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
    const [waiting = operation] = operation.parts ?? [];
    const failure = waiting.isQueued ? this.#sessions.lastErrorFor(waiting) : waiting.lastError;
    // The failure of one connection does not explain why the members that respond have not executed the operation.
    const isReply = failure !== undefined && !((failure as KvClientError).code in connectionErrorCodes);
    const noLeader = isReply ? undefined : (waiting.shard ?? waiting.numberedIn)?.cluster.noLeaderError();
    if (noLeader !== undefined) operation.lastError = noLeader;
    const lastError = noLeader ?? failure;
    const reason = lastError === undefined ? "" : `; last error: ${lastError.message}`;
    if (appliedTo(operation) === "maybe") {
      const message = `the write timed out and may have been applied: check before you repeat it${reason}`;
      const error = unknownOutcome(operation, message);
      if (!operation.extendsTimeout(error)) operation.fail(error);
      else if (!operation.isOver) this.#deadlines.add(operation, this.#parts.settings.timeoutMs);
    } else {
      const isQuery = operation.index !== undefined && lastError === undefined;
      const advice = isQuery
        ? "check with FT.INFO whether its index is being built"
        : "check that the cluster is available";
      const message = `the operation timed out: ${advice}, or increase the timeout${reason}`;
      operation.fail(new KvClientError("TIMEOUT", message, "no", { cause: lastError }));
    }
  }

  over(operation: Operation): void {
    this.#deadlines.remove(operation);
    this.#leave(operation);
    this.#sessions.leave(operation);
    if (operation.signal !== undefined) aborts.remove(operation, operation.signal);
    this.#count--;
    this.#bytes -= operation.bytes;
    this.#parts.telemetry.ended(operation);
    this.#sessions.release(operation);
    if (this.#count === 0) this.#whenIdle?.();
  }

  #refusalOf(
    { kind, isPart }: Operation,
    bytes: number,
    signal: AbortSignal | undefined,
  ): KvClientError | undefined {
    if (bytes < 0)
      return new KvClientError(
        "ERR",
        "an argument has an unsupported type: pass a string, bytes or a number other than NaN",
      );
    // While closing, pending operations may still need their parts, and SESSION OPEN (kind "harmless").
    if (this.#isClosing && kind !== "harmless" && !isPart)
      return new KvClientError("CLOSED", "the client is closed");
    if (signal?.aborted)
      return new KvClientError("ABORTED", "the operation was aborted", "no", { cause: signal.reason });
    if (this.#count <= limits.clientOperationsMax && this.#bytes <= limits.clientBytesMax) return undefined;
    return new KvClientError("BUSY", "too many operations are pending: try again later");
  }

  /** Assigns a session sequence number if the operation is a write that needs one, then sends it. */
  #begin(operation: Operation): void {
    if (operation.isOver) return;
    const isNumbered = operation.kind === "write" && this.#parts.settings.exactlyOnce;
    if (isNumbered && operation.number === undefined)
      this.#sessions.number(operation, this.#ownerOf(operation));
    else this.#try(operation);
  }

  /** Returns the shard that owns the operation's slot according to the current map. */
  #ownerOf(operation: Operation): ClientShard {
    const { shards, settings } = this.#parts;
    if (!shards.isSharded) return shards.home;
    operation.slot ??= operation.slotsIn(settings.database)[0] ?? homeSlot;
    return shards.ownerOf(operation.slot);
  }

  #try(operation: Operation): void {
    if (operation.isOver) return;
    const shard = this.#ownerOf(operation);
    if (shard !== operation.shard) {
      operation.shard = shard;
      operation.writesBefore = shard.freshness.writes;
    }
    // A write that is in doubt keeps its number when its slot moves: only that prevents a second execution.
    if (operation.number !== undefined && operation.numberedIn !== shard && !operation.isInDoubt) {
      this.#sessions.release(operation);
      this.#sessions.number(operation, this.#ownerOf(operation));
    } else if (!operation.consistency.isStale) this.#sendTo(operation, this.#pick(operation));
    else if (shard.freshness.covers(operation.writesBefore)) this.#sendToFresh(operation);
    else this.#tryWhenKnown(operation);
  }

  #pick(operation: Operation): ClientNode | undefined {
    const shard = operation.shard!;
    return this.#parts.shards.forwarderTo(shard) ?? shard.router.pick(operation);
  }

  #tryWhenKnown(operation: Operation): void {
    operation.shard!.freshness.learn().then(
      () => this.#try(operation),
      () => this.#sendToAny(operation),
    );
  }

  #sendToFresh(operation: Operation): void {
    const node = operation.shard!.router.pickFresh(operation);
    if (node === undefined) this.#sendToAny(operation);
    else this.#sendTo(operation, node);
  }

  /**
   * Sends a stale read as a linearizable read. Used when no node is known to have all of this client's
   * writes.
   */
  #sendToAny(operation: Operation): void {
    if (!operation.isOver) this.#sendTo(operation, this.#pick(operation), linearizable);
  }

  /** Records which of this client's writes the node is known to have applied, based on its reply. */
  #noteSeen(operation: Operation): void {
    const node = operation.node!;
    const shard = this.#ownerOf(operation);
    if (!operation.changesNothing) this.#wrote(shard, node);
    else if (operation.sentUnder === linearizable && shard === operation.shard && this.#isIn(shard, node))
      shard.freshness.sawAll(node, operation.writesBefore);
  }

  #wrote(shard: ClientShard, node: ClientNode): void {
    if (this.#isIn(shard, node)) shard.freshness.wrote(node);
    else shard.freshness.wroteIndirectly();
  }

  #isIn(shard: ClientShard, node: ClientNode): boolean {
    return !this.#parts.shards.wasSharded || shard.cluster.has(node);
  }

  #sendTo(operation: Operation, node: ClientNode | undefined, consistency = operation.consistency): void {
    operation.attempts++;
    operation.sentUnder = consistency;
    if (node === undefined) {
      operation.lastError ??= new KvClientError("UNREACHABLE", "no node is reachable");
      this.#retry(operation);
      return;
    }
    operation.node = node;
    operation.nodeIncarnation = node.incarnation;
    operation.isAssigned = true;
    node.inFlight++;
    const { index } = operation;
    (index === undefined ? node.lane(consistency) : node.queryLane(consistency, index)).send(operation);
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
        this.#moved(operation, outcome.leader);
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
      case "sessionsFull":
        this.#sendUnnumbered(operation);
        break;
      case "noScript":
        if (operation.useSource()) this.#beginAgain(operation);
        else operation.fail(operation.lastError);
        break;
      case "final":
        // A split that this client does not know of may have separated the keys.
        if (reply.code === "CROSSSLOT" && !operation.isInDoubt && this.#crossShard.divides(operation))
          this.#sessions.release(operation);
        else if (operation.kind === "harmless" && isUnknownCursor(reply)) this.#findCursor(operation);
        else operation.fail(operation.lastError);
    }
  }

  /** Tries the next member. A cursor stays where it was opened, which may be a seed or a former leader. */
  #findCursor(operation: Operation): void {
    const asked = [...(operation.withoutCursor ?? []), operation.node!];
    operation.withoutCursor = asked;
    const { cluster } = operation.shard!;
    const next = [...cluster.healthy, ...cluster.nodes].find(
      (node) => !asked.includes(node) && !node.isBackingOff,
    );
    if (next === undefined || operation.attempts > 2 * (cluster.nodes.length + promptTries))
      operation.fail(operation.lastError!);
    else this.#sendTo(operation, next, operation.sentUnder);
  }

  /**
   * Starts over after a reply that proves that no attempt was applied. A write needs a new sequence number,
   * because the server has stored that reply under the old one.
   */
  #beginAgain(operation: Operation): void {
    operation.isInDoubt = false;
    operation.lastError = undefined;
    operation.node = undefined;
    this.#sessions.release(operation);
    this.#begin(operation);
  }

  #moved(operation: Operation, address: Address | undefined): void {
    const { shards, settings } = this.#parts;
    const shard = this.#ownerOf(operation);
    // Each shard would redirect a transaction to another one, when a command with a key of that one is queued.
    if (
      shards.isSharded &&
      operation.slotsIn(settings.database).some((slot) => shards.ownerOf(slot) !== shard)
    )
      operation.fail(answeredError(new ReplyError(crossShard), operation.isInDoubt));
    else if (shard !== operation.shard) this.#try(operation);
    else this.#redirect(operation, address && shard.cluster.hinted(address, operation.node!));
  }

  #redirect(operation: Operation, node: ClientNode | undefined): void {
    const { attempts, redirectedAttempt, sentUnder } = operation;
    // Later attempts follow only one redirect after each backoff, because nodes may name each other.
    const mayFollow = attempts <= promptTries || attempts !== redirectedAttempt;
    // Do not follow a redirect for a stale read: the target may not have all of this client's writes.
    if (node === undefined || !mayFollow || sentUnder.isStale || node.isBackingOff) this.#retry(operation);
    else {
      operation.redirectedAttempt = attempts + 1;
      this.#sendTo(operation, node, sentUnder);
    }
  }

  /**
   * Handles NOSESSION. If the write was sent only once, it was not applied and is resent in a new session. If
   * it was sent more than once, an earlier attempt may have been applied before the session expired.
   */
  #newNumber(operation: Operation): void {
    if (operation.number === undefined || operation.isInDoubt) {
      this.#unknown(
        operation,
        "the session expired while the write was retried, so it may have been applied: check before you repeat it",
      );
      return;
    }
    this.#sessions.lost(operation);
    this.#sessions.number(operation, this.#ownerOf(operation));
  }

  /**
   * Handles a full session table. A write that was definitely not applied is sent without a sequence number,
   * so that other clients cannot stop it. It is then not retried if its outcome is unknown.
   */
  #sendUnnumbered(operation: Operation): void {
    if (operation.number === undefined) operation.fail(operation.lastError!);
    else if (operation.isInDoubt) this.#retry(operation, false);
    else {
      this.#sessions.release(operation);
      this.#try(operation);
    }
  }

  /** Retries an operation: immediately for the first attempts, then with backoff. */
  #retry(operation: Operation, mayBePrompt: boolean = true): void {
    if (operation.isOver) return;
    const { attempts } = operation;
    this.#parts.telemetry.retried();
    if (attempts > 1) void operation.shard!.cluster.refresh();
    const isPrompt = mayBePrompt && attempts < promptTries && operation.node !== undefined;
    const delayMs = Math.min(delayMsMax, delayMsMin * 2 ** Math.max(0, attempts - promptTries));
    if (isPrompt) {
      realMicrotask(() => this.#try(operation));
      return;
    }
    this.#retries.after(delayMs * (0.5 + this.#parts.random()), operation);
    // A session can only be a limited distance ahead of its oldest outstanding number, which could block other writes.
    if (!operation.isInDoubt) this.#sessions.release(operation);
  }

  #unknown(operation: Operation, message: string): void {
    operation.fail(unknownOutcome(operation, message));
  }
}

function unknownOutcome({ lastError: cause }: Operation, message: string): KvClientError {
  return new KvClientError("UNKNOWN_OUTCOME", message, "maybe", cause === undefined ? {} : { cause });
}

/** Returns "maybe" if an operation that fails now may have been applied, and "no" otherwise. */
function appliedTo({ mayBeApplied }: Operation): "maybe" | "no" {
  return mayBeApplied ? "maybe" : "no";
}

/** Returns a command's approximate size in bytes, or -1 if an argument cannot be sent. */
function bytesOf(words: readonly RequestArgument[]): number {
  let bytes = 0;
  for (const word of words) {
    if (typeof word === "string" || isUint8Array(word)) bytes += word.length;
    else if (typeof word === "bigint" || (typeof word === "number" && !Number.isNaN(word))) bytes += 8;
    else return -1;
  }
  return bytes;
}
