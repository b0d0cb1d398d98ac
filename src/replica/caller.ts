import { assert } from "../base/assert.ts";
import { encodeArguments } from "../engine/executor/transaction.ts";
import type { Arguments } from "../protocol/arguments.ts";
import { commandOf } from "../protocol/commands/table.ts";
import { type Reply, ReplyError } from "../protocol/reply.ts";
import { REPLY, ReplyDecoder } from "../protocol/reply-decoder.ts";
import { ReplyWriter } from "../protocol/reply-writer.ts";
import {
  DONE,
  LATER,
  type Origin,
  type ReadOptions,
  type Replica,
  type Request,
  type Verdict,
} from "./contract.ts";
import { HOLD, Hold } from "./hold.ts";

/**
 * The target of an internal command: the replication layer (`Replica`), or a wrapper that applies further
 * checks first.
 */
export type CallTarget = Pick<Replica, "submit"> & Partial<Pick<Replica, "unavailability">>;

/**
 * Options of an internal command. The defaults are database 0, linearizable reads and the configured write
 * quorum. Internal reads never use a read lease.
 */
export type CallOptions = Partial<
  Pick<Request, "db" | "readMode" | "readQuorum" | "readLagMs" | "writeQuorum">
>;

/** An argument of a command. A string has one character per byte (latin1). */
export type CallArgument = string | number | Buffer;

/**
 * Executes a command that the node itself issues, such as `["KVORUM", "DROPUSER", name]`. Never rejects: an error reply resolves
 * as a `ReplyError`. Bulk strings resolve as Buffers.
 */
export function call(
  target: CallTarget,
  args: readonly CallArgument[],
  options: CallOptions = {},
): Promise<Reply> {
  return new Promise((resolve) => new Call(target, encodeCall(args), options, resolve).submit());
}

/**
 * Waits until this member has applied every write that any member acknowledged before the call. Resolves with "" on
 * success, or with the error that a read would get.
 */
export function catchUp(
  replica: Pick<Replica, "barrier" | "availability">,
  { readMode = "linearizable", readQuorum = 0, readLagMs = 0 }: Partial<ReadOptions> = {},
): Promise<string> {
  if (replica.barrier === undefined) return Promise.resolve("");
  const read = new Promise<string>((resolve) =>
    replica.barrier!({ readMode, readQuorum, readLagMs }, resolve),
  );
  if (readMode !== "stale") void replica.availability.observe(read);
  return read;
}

export function encodeCall(args: readonly CallArgument[]): Arguments {
  return encodeArguments(
    args.map((arg) => (Buffer.isBuffer(arg) ? arg : Buffer.from(String(arg), "latin1"))),
  );
}

/**
 * An internal command with its own reply buffer. Use it instead of `call` when the reply or the result of
 * `submit` is needed in the same event loop iteration.
 */
export class Call implements Origin {
  readonly out: ReplyWriter = new ReplyWriter();
  readonly isGone = false;
  isWaiting = false;
  readonly hold: Hold = new Hold(() => this.onRetry());
  /** Called when a held command may be submitted again, which it does by default. */
  onRetry: () => void = () => this.submit();
  readonly #target: CallTarget;
  readonly #request: Request;
  readonly #onReply: (reply: Reply) => void;

  /**
   * `onReply` is called within `submit` if the reply is immediate. The command may be submitted again after
   * its reply.
   */
  constructor(target: CallTarget, args: Arguments, options: CallOptions, onReply: (reply: Reply) => void) {
    const {
      db = 0,
      readMode: wanted = "linearizable",
      readQuorum = 0,
      readLagMs = 0,
      writeQuorum = 0,
    } = options;
    const readMode = wanted === "lease" ? "linearizable" : wanted;
    const command = commandOf(args);
    this.#target = target;
    this.#request = { command, args, db, origin: this, readMode, readQuorum, readLagMs, writeQuorum };
    this.#onReply = onReply;
  }

  submit(): Verdict {
    assert(!this.isWaiting, "a call is in flight at most once");
    this.hold.cancel();
    const { unavailability } = this.#target;
    const error =
      unavailability?.everything ?? (this.#request.command.isWrite ? unavailability?.everyWrite : undefined);
    if (error !== undefined) {
      this.#onReply(new ReplyError(error));
      return DONE;
    }
    const verdict = this.#target.submit(this.#request);
    if (verdict === LATER) this.isWaiting = true;
    else if (verdict !== HOLD) this.answered();
    return verdict;
  }

  answered(): void {
    this.isWaiting = false;
    decoder.push(this.out.buffer, this.out.length);
    const found = decoder.next();
    assert(found === REPLY, "the replica writes one complete reply");
    const reply = decoder.value;
    decoder.value = null;
    this.out.truncate(0);
    this.#onReply(reply);
  }

  perform(): void {}

  progressed(): void {}
}

/**
 * The decoder that all calls share. This is safe because each decodes its whole reply before running its
 * callback.
 */
const decoder = new ReplyDecoder("bytes");
