import { assert } from "../../base/assert.ts";
import { Fifo } from "../../base/fifo.ts";
import { limits } from "../../base/limits.ts";
import { copyForQueue } from "../../base/memory/allocations.ts";
import type { BufferPool } from "../../base/memory/buffer-pool.ts";
import { Arguments } from "../../protocol/arguments.ts";
import type { Command } from "../../protocol/commands/definition.ts";
import { ReplyWriter } from "../../protocol/reply-writer.ts";
import { writeNumber } from "../../protocol/text-bytes.ts";
import { LATER, type Origin, type ReadMode, type Request } from "../../replica/contract.ts";
import { HOLD, Hold } from "../../replica/hold.ts";
import { ADMIT } from "../../server/admission.ts";
import type { ServerContext } from "../../server/context.ts";
import type { StartupGate } from "../../server/startup-gate.ts";
import type { ConnectionMemory } from "./connection-memory.ts";
import type { CallCredentials } from "./credentials.ts";
import { RequestMeter } from "./request-meter.ts";
import { type EtcdError, etcdError, stopped, tooManyRequests } from "./status.ts";

/** Receives the reply to a request. Its methods must not submit another request synchronously. */
export interface ReplyReceiver {
  /** Whether the client has canceled the call. If so, a request that is still queued is dropped. */
  readonly isOver?: boolean;
  /** Names the user who is charged for the request. The node's own requests have none. */
  readonly pass?: Pick<CallCredentials, "user">;
  /**
   * Receives an etcd response without its header in bytes[from, to), as of `revision`. The bytes are valid
   * only until this returns.
   */
  replied(revision: number, bytes: Buffer, from: number, to: number): void;
  /** Like `replied`, for a large response, which is the concatenation of `parts`. They remain valid. */
  repliedInParts?(revision: number, parts: Buffer[]): void;
  refused(error: EtcdError): void;
  /** Ends the call if its user has lost permissions while the request was queued. */
  review?(): void;
}

/**
 * Receives the replies of one `RequestLane`. It references the parts of a large reply instead of copying
 * them.
 */
class LaneWriter extends ReplyWriter {
  protected override get mayLend(): boolean {
    return true;
  }

  protected override get bytesMax(): number {
    return limits.etcdResponseBytesMax + limits.etcdPartOfResponseBytes;
  }
}

/** The parts of the node that handle requests. */
export type Store = Pick<
  ServerContext,
  "replica" | "admission" | "memory" | "clientMemory" | "parts" | "settings" | "stats"
> & {
  readonly gate: Pick<StartupGate, "isOpen" | "hold">;
};

/**
 * A queued request that admission control has delayed, or for which the replication layer (`replica`) had no
 * capacity.
 */
interface QueuedRequest {
  readonly command: Command;
  readonly body: Buffer;
  readonly receiver: ReplyReceiver;
}

/**
 * An ordered queue (lane) of one client's requests to the replication layer. Each client has several, so that
 * reads do not wait for writes. A request waits in `#held` if it cannot be submitted yet, and in `#inFlight`
 * for its reply:
 *
 *   submit ─► [held] ─► admission ─► replica ─► [inFlight] ─► receiver
 */
export class RequestLane implements Origin {
  readonly out: ReplyWriter;
  readonly hold: Hold = new Hold(() => this.#submitHeld());
  isGone = false;
  readonly #store: Store;
  readonly #memory: ConnectionMemory;
  readonly #meter: RequestMeter;
  readonly request: Request;
  readonly #inFlight = new Fifo<ReplyReceiver>();
  readonly #held = new Fifo<QueuedRequest>();
  #heldBytes = 0;
  #isPaused = false;
  #isReadAborted = false;

  constructor(store: Store, readMode: ReadMode, pool: BufferPool, memory: ConnectionMemory) {
    this.#store = store;
    this.#memory = memory;
    this.out = new LaneWriter(pool);
    this.#meter = new RequestMeter(store);
    this.out.observer = this.#meter;
    this.request = {
      command: undefined as unknown as Command,
      args: undefined as unknown as Arguments,
      db: 0,
      origin: this,
      readMode,
      readQuorum: 0,
      readLagMs: 0,
      writeQuorum: 0,
    };
  }

  /** Submits a command whose only argument is bytes[from, to). */
  submit(command: Command, bytes: Buffer, from: number, to: number, receiver: ReplyReceiver): void {
    if (this.#held.size > 0 || !this.#offer(command, bytes, from, to, receiver)) {
      if (this.#heldBytes > limits.etcdHeldBytesMax) {
        receiver.refused(tooManyRequests);
        return;
      }
      this.#held.push({ command, body: copyForQueue(bytes.subarray(from, to)), receiver });
      this.#heldBytes += to - from + heldOverhead;
      this.#memory.add(to - from + heldOverhead);
    }
  }

  /** Stops or resumes submitting requests. Meanwhile they are queued. */
  setPaused(isPaused: boolean): void {
    this.#isPaused = isPaused;
    if (!isPaused && this.hold.list === undefined) this.#submitHeld();
  }

  get isWaiting(): boolean {
    return this.#inFlight.size > 0;
  }

  answered(): void {
    const receiver = this.#inFlight.shift();
    assert(receiver !== undefined || this.isGone, "the replica answers only requests that it has taken");
    if (receiver !== undefined) this.#deliver(receiver);
  }

  #submitHeld(): void {
    for (let held = this.#held.peek(); held !== undefined; held = this.#held.peek()) {
      const { command, body, receiver: replyReceiver } = held;
      replyReceiver.review?.();
      const isWanted = replyReceiver.isOver !== true;
      if (isWanted && !this.#offer(command, body, 0, body.length, replyReceiver)) return;
      this.#held.shift();
      this.#heldBytes -= body.length + heldOverhead;
      this.#memory.subtract(body.length + heldOverhead);
    }
    // Later requests have not waited with these, and etcd clients do not retry writes.
    this.hold.failure = undefined;
  }

  /**
   * Called when the client has disconnected. Queued requests are dropped, and replies to submitted ones are
   * discarded.
   */
  close(): void {
    this.isGone = true;
    this.hold.cancel();
    for (let receiver = this.#inFlight.shift(); receiver !== undefined; receiver = this.#inFlight.shift())
      receiver.refused(stopped);
    for (let held = this.#held.shift(); held !== undefined; held = this.#held.shift())
      held.receiver.refused(stopped);
  }

  abortsRead(): boolean {
    this.#isReadAborted ||= !this.request.command.isLogged && this.#store.clientMemory.hasTooManyResponses();
    return this.#isReadAborted;
  }

  perform(): void {}

  progressed(): void {}

  /** Tries to submit a request. Returns false if it has to wait. */
  #offer(command: Command, bytes: Buffer, from: number, to: number, receiver: ReplyReceiver): boolean {
    if (this.#isPaused) return false;
    const args = spareArgs ?? new Arguments();
    spareArgs = undefined;
    encode(args, command, bytes, from, to);
    const isSubmitted = this.#admitAndSubmit(command, args, receiver);
    this.#store.memory.endRequest(!isSubmitted);
    spareArgs = args;
    return isSubmitted;
  }

  #admitAndSubmit(command: Command, args: Arguments, receiver: ReplyReceiver): boolean {
    const { gate, admission } = this.#store;
    const decision = gate.isOpen ? admission.decide(this, command, args) : gate.hold(this);
    if (decision !== ADMIT) {
      if (decision === HOLD) return false;
      receiver.refused(etcdError(decision));
      return true;
    }
    this.request.command = command;
    this.request.args = args;
    this.request.db = this.#store.replica.store.etcdDatabase;
    const verdict = this.#store.replica.submit(this.request);
    this.#store.admission.submitted(this.request, verdict);
    if (verdict === HOLD) return false;
    if (verdict === LATER) this.#inFlight.push(receiver);
    else this.#deliver(receiver);
    return true;
  }

  /** Passes the reply in `out` to its receiver. */
  #deliver(receiver: ReplyReceiver): void {
    const { buffer, length, overflowed } = this.out;
    const bytes = length + this.out.lentBytes;
    this.#meter.answered(receiver.pass?.user, bytes);
    const isRefused = this.#isReadAborted || (bytes > smallResponseBytes && this.abortsRead());
    this.#isReadAborted = false;
    if (!isRefused && bytes > smallResponseBytes) this.#memory.responded(bytes);
    if (isRefused) receiver.refused(tooManyRequests);
    else if (overflowed || length === 0) receiver.refused(stopped);
    else if (bytes > limits.etcdPartOfResponseBytes) this.#deliverInParts(receiver);
    else if (buffer[0] === bulk) {
      const from = buffer.indexOf(lineFeed) + 1;
      const revision = buffer.readUIntLE(from, revisionBytes);
      receiver.replied(revision, buffer, from + revisionBytes, length - 2);
    } else receiver.refused(etcdError(buffer.toString("utf8", 1, length - 2)));
    this.out.truncate(0);
    this.out.overflowed = false;
    // Return the buffer to the pool when no replies are pending.
    if (!this.isWaiting) this.out.flush(isDone);
  }

  /** Passes a large reply to its receiver, which takes over its memory. */
  #deliverInParts(receiver: ReplyReceiver): void {
    const parts: Buffer[] = [];
    this.out.flush((part) => {
      parts.push(part);
      return false;
    });
    // Remove the framing of the bulk string, and then the revision.
    parts[0] = parts[0]!.subarray(parts[0]!.indexOf(lineFeed) + 1);
    parts.push(parts.pop()!.subarray(0, -2));
    const body = parts.filter(({ length }) => length > 0);
    const revision = body[0]!.readUIntLE(0, revisionBytes);
    body[0] = body[0]!.subarray(revisionBytes);
    if (receiver.repliedInParts !== undefined) receiver.repliedInParts(revision, body);
    else {
      const whole = Buffer.concat(body);
      receiver.replied(revision, whole, 0, whole.length);
    }
  }
}

/** Encodes `ETCD <subcommand> <body>` as RESP into `args`. The body is bytes[from, to). */
function encode(args: Arguments, command: Command, bytes: Buffer, from: number, to: number): void {
  const head = headOf(command);
  const size = to - from;
  const wanted = head.length + size + 32;
  // Do not reuse a buffer above `wholeArgumentBytesMax`. The replication layer does not copy such large
  // commands, and may still be reading the previous one.
  if (args.bytes.length < wanted || args.bytes.length > limits.wholeArgumentBytesMax)
    args.bytes = Buffer.allocUnsafeSlow(Math.max(wanted, 65_536));
  const out = args.bytes;
  let at = head.copy(out);
  at = writeNumber(out, at, size);
  out[at++] = carriageReturn;
  out[at++] = lineFeed;
  args.start[2] = at;
  at += bytes.copy(out, at, from, to);
  args.end[2] = at;
  out[at++] = carriageReturn;
  out[at++] = lineFeed;
  args.to = at;
  args.count = 3;
  args.start[0] = nameOffset;
  args.end[0] = nameOffset + command.fullName.indexOf("|");
  args.end[1] = head.length - 3;
  args.start[1] = args.end[1] - command.name.length;
}

const heads = new Map<Command, Buffer>();

/** Returns the cached RESP encoding of a command, up to the length of its last argument. */
function headOf(command: Command): Buffer {
  let head = heads.get(command);
  if (head === undefined) {
    const nameParts = command.fullName.toUpperCase().split("|");
    head = Buffer.from(`*3\r\n${nameParts.map((word) => `$${word.length}\r\n${word}\r\n`).join("")}$`);
    heads.set(command, head);
  }
  return head;
}

/** The encoding buffer that all lanes share. Undefined while a lane is using it. */
let spareArgs: Arguments | undefined;

const bulk = 0x24;
const carriageReturn = 13;
const lineFeed = 10;
/** The size of the revision at the start of a reply. */
const revisionBytes = 6;
/** The offset of the command name, after "*3\r\n$4\r\n". */
const nameOffset = 8;
/** Bytes of memory counted for a queued request in addition to its body. */
const heldOverhead = 200;
/** A response up to this size is sent however little memory is left. */
const smallResponseBytes = 16_384;
const isDone = (): boolean => true;
