import { type Reply, ReplyError } from "../../protocol/reply.ts";
import type { BulkForm } from "../../protocol/reply-decoder.ts";
import type { RequestArgument, RequestWriter } from "../../protocol/request-encoder.ts";
import type { Command } from "../api/commands.ts";
import type { ClientNode } from "../cluster/node.ts";
import type { ClientShard } from "../cluster/shards.ts";
import { slotOfCommand } from "../cluster/slots.ts";
import { type ConnectionError, KvClientError } from "../errors.ts";
import type { Consistency } from "../options/consistency.ts";
import { Expirable } from "./deadlines.ts";
import type { OperationKind } from "./definitions.ts";
import { commandError, rejectAtCaller, transactionError } from "./failed-call.ts";
import type { PendingRequest } from "./pending-request.ts";
import type { NumberedWrite, WriteNumber } from "./session.ts";

/** The dispatcher of an operation, which is notified of its replies, failures, timeout and completion. */
export interface Owner {
  answered(operation: Operation, reply: Reply): void;
  failed(operation: Operation, error: ConnectionError): void;
  expired(operation: Operation): void;
  over(operation: Operation): void;
}

/** Returns the dispatcher whose operation has failed with `error`, if any. */
export function ownerOf(error: Error): Owner | undefined {
  return owners.get(error);
}

const owners = new WeakMap<Error, Owner>();

/**
 * One call of a client method: a command, its retry state, and the caller's promise. It is in one place at a
 * time (the queue for a sequence number, a connection, or the retry queue) and finishes exactly once, in
 * `#end`.
 */
export class Operation extends Expirable implements PendingRequest, NumberedWrite {
  readonly consistency: Consistency;
  isOver = false;
  number: WriteNumber | undefined;
  isQueued = false;
  /** The slot by which the operation is routed. Unless it is given, it is computed once the cluster is sharded. */
  slot: number | undefined;
  /** The shard of the most recent attempt. */
  shard: ClientShard | undefined;
  /** The shard whose session the write has a number of, or is queued for. */
  numberedIn: ClientShard | undefined;
  /** For an operation that spans shards, its unfinished parts. */
  parts: Set<Operation> | undefined;
  isPart = false;
  /** Whether the client itself started the operation. Its error is passed on to other operations, so it names no command. */
  isInternal = false;
  /** The node of the most recent attempt. */
  node: ClientNode | undefined;
  /**
   * The number of this client's writes acknowledged before the operation started. A stale read must see them.
   */
  writesBefore = 0;
  /**
   * The value of `node.incarnation` when the operation was sent. If that has changed, the node may have
   * restarted with older data.
   */
  nodeIncarnation = 0;
  /** The consistency of the most recent attempt: `consistency` or a stronger one. */
  sentUnder: Consistency;
  /** Number of attempts so far. */
  attempts = 0;
  /** The number of the last attempt that followed a redirect. */
  redirectedAttempt = 0;
  /** The nodes that do not have the cursor that the operation names. */
  withoutCursor: ClientNode[] | undefined;
  /** Whether an attempt has an unknown outcome, so that the write may have been applied. */
  isInDoubt = false;
  /** Whether the operation is counted in `node.inFlight`. */
  isAssigned = false;
  /** Whether an attempt has been written to a connection and awaits its reply. */
  isSent = false;
  /** The error of the last failed attempt. */
  lastError: KvClientError | undefined;
  /** The error with which the operation failed. Undefined if it is pending or has succeeded. */
  error: KvClientError | undefined;
  /** The command's size in bytes, which counts toward `limits.clientBytesMax`. */
  bytes = 0;
  /** The start time in monotonic milliseconds. Set only if telemetry is in use. */
  startMs = 0;
  signal: AbortSignal | undefined;
  /** The command name and arguments. For a transaction, those of all its commands, concatenated. */
  words: readonly RequestArgument[];
  readonly #owner: Owner;
  readonly #command: Command<unknown>;
  readonly #resolve: (value: unknown) => void;
  readonly #reject: (error: KvClientError) => void;

  constructor(
    owner: Owner,
    command: Command<unknown>,
    consistency: Consistency,
    resolve: (value: unknown) => void,
    reject: (error: KvClientError) => void,
  ) {
    super();
    this.#owner = owner;
    this.#command = command;
    this.words = command.cachedWords ?? command.words;
    this.consistency = consistency;
    this.sentUnder = consistency;
    this.#resolve = resolve;
    this.#reject = reject;
  }

  /** Returns the slot of the first key of each command that has keys. */
  slotsIn(database: number): number[] {
    const slot = slotOfCommand(this.words, database);
    return slot === undefined ? [] : [slot];
  }

  /** Returns the revision in the reply, or 0 if there is none. */
  revisionIn(reply: Reply): number {
    return this.#command.revisionIn?.(reply) ?? 0;
  }

  get kind(): OperationKind {
    return this.#command.kind;
  }

  get index(): string | undefined {
    return this.#command.index;
  }

  /** Whether the operation executes a script that can write. */
  get runsWritingScript(): boolean {
    return this.#command.runsScript === true && !this.changesNothing;
  }

  /** See `Command.extendsTimeout`. */
  extendsTimeout(error: KvClientError): boolean {
    return this.#command.extendsTimeout?.(this.named(error)) === true;
  }

  /** Switches a script call from EVALSHA to EVAL. Returns false if there is no source left to send. */
  useSource(): boolean {
    if (this.words === this.#command.words) return false;
    this.words = this.#command.words;
    return true;
  }

  get bulkForm(): BulkForm {
    return this.#command.bulkForm ?? "text";
  }

  /** Whether the operation can be retried even if an earlier attempt may have been applied. */
  get isRepeatable(): boolean {
    return this.changesNothing || this.number !== undefined;
  }

  /** Whether an attempt, or one of the parts, may have been applied if the operation fails now. */
  get mayBeApplied(): boolean {
    if (this.changesNothing) return false;
    return this.isInDoubt || this.isSent || [...(this.parts ?? [])].some((part) => part.mayBeApplied);
  }

  get changesNothing(): boolean {
    return this.kind === "read" || this.kind === "harmless";
  }

  /** Name of the operation for telemetry, such as "SET". */
  get name(): string {
    return String(this.words[0]).toUpperCase();
  }

  encode(writer: RequestWriter): number {
    const { words } = this;
    if (this.number === undefined) writer.begin(words.length);
    else this.beginNumbered(writer, words.length);
    for (let i = 0; i < words.length; i++) writer.argument(words[i]!, i);
    this.isSent = true;
    return 1;
  }

  answered(reply: Reply): void {
    this.#owner.answered(this, reply);
  }

  failed(error: ConnectionError): void {
    this.#owner.failed(this, error);
  }

  override expire(): void {
    this.#owner.expired(this);
  }

  /** Fails the operation with ABORTED. Called when its signal aborts. */
  abort(): void {
    const applied = this.mayBeApplied ? "maybe" : "no";
    this.fail(
      new KvClientError("ABORTED", "the operation was aborted", applied, { cause: this.signal?.reason }),
    );
  }

  succeed(reply: Reply): void {
    if (this.isOver) return;
    let value: unknown;
    try {
      value = this.#command.convert(reply);
    } catch (error) {
      this.fail(error as KvClientError);
      return;
    }
    this.#end(undefined);
    this.#resolve(value);
  }

  fail(error: KvClientError): void {
    if (this.isOver) return;
    const isHarmless = this.changesNothing && error.applied === "maybe";
    const unnamed = isHarmless
      ? new KvClientError(error.code, error.message, "no", { cause: error.cause })
      : error;
    const reported = this.isInternal ? unnamed : this.named(unnamed);
    if (reported instanceof KvClientError) owners.set(reported, this.#owner);
    this.#end(reported);
    if (this.isInternal) this.#reject(reported);
    else this.#resolve(rejectAtCaller(reported));
  }

  /** Returns a copy of an error that names the command and its keys. */
  protected named(error: KvClientError): KvClientError {
    return commandError(error, this.#command.words);
  }

  /**
   * Writes the prefix `SESSION ID id sequence low` for a command with `count` arguments. `low` is the
   * session's lowest outstanding sequence number.
   */
  protected beginNumbered(writer: RequestWriter, count: number): void {
    const { session, sequence } = this.number!;
    writer.begin(5 + count);
    writer.raw(session.words);
    writer.integer(sequence);
    writer.integer(session.low);
  }

  #end(error: KvClientError | undefined): void {
    this.isOver = true;
    this.error = error;
    if (this.parts !== undefined) for (const part of this.parts) part.fail(error!);
    this.#owner.over(this);
  }
}

/** A transaction, sent as MULTI, its commands and EXEC. The result is EXEC's array of replies. */
export class TransactionOperation extends Operation {
  readonly isTransaction = true;
  readonly #commands: readonly (readonly RequestArgument[])[];
  #missing = 0;
  /**
   * The error of the first command that failed to queue. It is kept because the EXECABORT error does not
   * include the reason.
   */
  #refusal: ReplyError | undefined;
  /** The command that got `#refusal`. */
  #refused: readonly RequestArgument[] | undefined;

  constructor(
    owner: Owner,
    command: Command<unknown>,
    consistency: Consistency,
    resolve: (value: unknown) => void,
    reject: (error: KvClientError) => void,
    commands: readonly (readonly RequestArgument[])[],
  ) {
    super(owner, command, consistency, resolve, reject);
    this.#commands = commands;
  }

  override get name(): string {
    const names = new Set(this.#commands.map(([word]) => String(word)));
    if (this.#commands.length === 1) return super.name;
    return names.size === 1 ? `MULTI ${super.name}` : "MULTI";
  }

  override slotsIn(database: number): number[] {
    return this.#commands.flatMap((words) => slotOfCommand(words, database) ?? []);
  }

  override encode(writer: RequestWriter): number {
    writer.command(["MULTI"]);
    for (const command of this.#commands) writer.command(command);
    if (this.number === undefined) writer.begin(1);
    else this.beginNumbered(writer, 1);
    writer.text("EXEC");
    this.isSent = true;
    this.#refusal = undefined;
    this.#refused = undefined;
    this.#missing = this.#commands.length + 2;
    return this.#missing;
  }

  override answered(reply: Reply): void {
    this.#missing--;
    if (this.#missing === 0) super.answered(this.#verdict(reply));
    else if (reply instanceof ReplyError && this.#refusal === undefined) {
      this.#refusal = reply;
      this.#refused = this.#commands[this.#commands.length - this.#missing];
    }
  }

  protected override named(error: KvClientError): KvClientError {
    const isRefused = this.#refused !== undefined && error.code === this.#refusal?.code;
    return isRefused ? commandError(error, this.#refused!) : transactionError(error, this.#commands);
  }

  #verdict(reply: Reply): Reply {
    const isAborted = reply instanceof ReplyError && reply.code === "EXECABORT";
    return isAborted ? (this.#refusal ?? reply) : reply;
  }
}
