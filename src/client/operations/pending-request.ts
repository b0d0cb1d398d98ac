import type { Reply } from "../../protocol/reply.ts";
import type { BulkForm } from "../../protocol/reply-decoder.ts";
import type { RequestArgument, RequestWriter } from "../../protocol/request-encoder.ts";
import { type ConnectionError, KvClientError } from "../errors.ts";
import { aborts } from "./aborts.ts";
import { type Deadlines, Expirable } from "./deadlines.ts";

/** A request that sends commands over a connection and waits for their replies. */
export interface PendingRequest {
  /** Whether bulk strings in the replies are decoded as strings or as Buffers. */
  readonly bulkForm: BulkForm;
  /** Whether the caller has stopped waiting, in which case the replies are discarded. */
  readonly isOver: boolean;
  /** Whether the commands begin with MULTI. */
  readonly isTransaction?: boolean;
  /** The name of the search index that the command reads, if any. */
  readonly index?: string | undefined;
  /**
   * Encodes the commands and returns the number of replies to expect. Throws `KvorumError` if encoding fails.
   */
  encode(writer: RequestWriter): number;
  /** Called with each of its replies, in order. */
  answered(reply: Reply): void;
  /** Called once if the remaining replies will never arrive. `error.applied` is "no" if nothing was sent. */
  failed(error: ConnectionError): void;
}

/**
 * A single command whose reply settles a promise. After a timeout it stays in the connection's queue, since
 * the reply may still arrive.
 */
export class Call extends Expirable implements PendingRequest {
  readonly bulkForm: BulkForm;
  isOver = false;
  readonly #args: readonly RequestArgument[];
  readonly #resolve: (reply: Reply) => void;
  readonly #reject: (error: ConnectionError | KvClientError) => void;
  #deadlines: Deadlines | undefined;
  #late: (() => ConnectionError) | undefined;
  #signal: AbortSignal | undefined;

  constructor(
    args: readonly RequestArgument[],
    bulkForm: BulkForm,
    resolve: (reply: Reply) => void,
    reject: (error: ConnectionError | KvClientError) => void,
  ) {
    super();
    this.#args = args;
    this.bulkForm = bulkForm;
    this.#resolve = resolve;
    this.#reject = reject;
  }

  /** Sets a timeout, after which the call rejects with the error that `late` returns. */
  expiresAfter(ms: number, deadlines: Deadlines, late: () => ConnectionError): void {
    this.#deadlines = deadlines;
    this.#late = late;
    deadlines.add(this, ms);
  }

  /** Makes `signal` abort the call. */
  abortOn(signal: AbortSignal): void {
    this.#signal = signal;
    aborts.add(this, signal);
  }

  /** Called when the signal is aborted. */
  abort(): void {
    this.#end();
    this.isOver = true;
    const { reason: cause } = this.#signal!;
    this.#reject(new KvClientError("ABORTED", "the call was aborted", "maybe", { cause }));
  }

  encode(writer: RequestWriter): number {
    writer.command(this.#args);
    return 1;
  }

  answered(reply: Reply): void {
    this.#end();
    this.#resolve(reply);
  }

  failed(error: ConnectionError): void {
    this.#end();
    this.#reject(error);
  }

  override expire(): void {
    this.#end();
    this.isOver = true;
    this.#reject(this.#late!());
  }

  #end(): void {
    this.#deadlines?.remove(this);
    if (this.#signal !== undefined) aborts.remove(this, this.#signal);
  }
}

/** A command without effect, whose reply shows that the server is alive. Unlike PING, it needs no permission. */
export const livenessQuery: readonly RequestArgument[] = ["HELLO"];

export const heartbeat: PendingRequest = {
  bulkForm: "text",
  isOver: true,
  encode(writer) {
    writer.command(livenessQuery);
    return 1;
  },
  answered() {},
  failed() {},
};
