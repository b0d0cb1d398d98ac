import type { Reply } from "../../protocol/reply.ts";
import type { BulkForm } from "../../protocol/reply-decoder.ts";
import type { RequestArgument, RequestWriter } from "../../protocol/request-encoder.ts";
import { type ConnectionError, KvClientError } from "../errors.ts";
import { aborts } from "./aborts.ts";
import { type Deadlines, Expirable } from "./deadlines.ts";

/** A request that sends commands over a connection and waits for their replies. */
export interface Waiter {
  /** Whether bulk strings in its replies come as text or as Buffers. */
  readonly bulkForm: BulkForm;
  /** The caller no longer waits, so the replies are dropped. */
  readonly isOver: boolean;
  /** Writes its commands, and returns the number of replies that they will have. Throws KvorumError if they cannot be encoded. */
  encode(writer: RequestWriter): number;
  /** Called with each of its replies, in order. */
  answered(reply: Reply): void;
  /** Called once if no more replies will come. `error.applied` tells whether anything was sent. */
  failed(error: ConnectionError): void;
}

/** One command with a promise. After a timeout it stays in the connection's queue, since its reply may still come. */
export class Call extends Expirable implements Waiter {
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

/** A heartbeat PING. Any reply shows that the server is alive. */
export const heartbeat: Waiter = {
  bulkForm: "text",
  isOver: true,
  encode(writer) {
    writer.command(["PING"]);
    return 1;
  },
  answered() {},
  failed() {},
};
